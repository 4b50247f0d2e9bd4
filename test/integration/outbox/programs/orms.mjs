// Opens each ORM on a URL. `pools` are its objects that run outside a transaction.

import { PrismaPg } from '@prisma/adapter-pg';
import prisma from '@prisma/client';
import { drizzle as drizzleOnPg } from 'drizzle-orm/node-postgres';
import { drizzle as drizzleOnPostgres } from 'drizzle-orm/postgres-js';
import knex from 'knex';
import { Kysely, ParseJSONResultsPlugin, PostgresDialect } from 'kysely';
import pg from 'pg';
import pgPromise from 'pg-promise';
import postgres from 'postgres';
import { Sequelize } from 'sequelize';
import { DataSource, EntitySchema } from 'typeorm';

const Order = new EntitySchema({ name: 'order', columns: { id: { type: String, primary: true } } });

const opened = (db, transaction, close) => ({
  pools: [db],
  transaction: (use) => db[transaction](use),
  close,
});

async function typeorm(url) {
  const db = await new DataSource({ type: 'postgres', url, entities: [Order] }).initialize();
  return {
    ...opened(db, 'transaction', () => db.destroy()),
    pools: [db, db.manager, db.getRepository(Order)],
  };
}

export const ORMS = {
  TypeORM: typeorm,
  async "TypeORM's query runner"(url) {
    const it = await typeorm(url);
    return { ...it, transaction: (use) => it.transaction((manager) => use(manager.queryRunner)) };
  },
  Prisma(connectionString) {
    const db = new prisma.PrismaClient({ adapter: new PrismaPg({ connectionString }) });
    return { ...opened(db, '$transaction', () => db.$disconnect()), pools: [db, db.$extends({})] };
  },
  Kysely(connectionString) {
    const db = new Kysely({
      dialect: new PostgresDialect({ pool: new pg.Pool({ connectionString }) }),
      plugins: [new ParseJSONResultsPlugin()],
    });
    return {
      pools: [db],
      transaction: (use) => db.transaction().execute(use),
      close: () => db.destroy(),
    };
  },
  Knex(connection) {
    const db = knex({ client: 'pg', connection });
    return opened(db, 'transaction', () => db.destroy());
  },
  'Drizzle on pg'(url) {
    const db = drizzleOnPg(url);
    return opened(db, 'transaction', () => db.$client.end());
  },
  'Drizzle on postgres.js'(url) {
    const db = drizzleOnPostgres(url);
    return opened(db, 'transaction', () => db.$client.end());
  },
  'postgres.js'(url) {
    const db = postgres(url);
    return opened(db, 'begin', () => db.end());
  },
  Sequelize(url) {
    const db = new Sequelize(url, { logging: false });
    return opened(db, 'transaction', () => db.close());
  },
  'pg-promise'(url) {
    const db = pgPromise()(url);
    return opened(db, 'tx', () => db.$pool.end());
  },
};
