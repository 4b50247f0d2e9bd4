// Runs the commands of scenario.ts with franz-go or sarama.
package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
)

var addresses, token = strings.Split(os.Getenv("KAFKA_ADDRESS"), ","), os.Getenv("KAFKA_TOKEN")

// The methods of a client panic with its error.
type client interface {
	create(topic string, count int)
	topics() []string
	groups() []string
	committed(name string) []int64
	delete(name string)
	produce(topic, codec string, records [][]string)
	consume(name string, count int) []string
	transact(name string)
}

func main() {
	if os.Args[1] == "copy" {
		copyRecords(os.Args[2])
	}
	if os.Args[1] == "kafka-go" {
		followWithKafkaGo("gaps")
	}
	chosen := map[string]client{"franz-go": franz{}, "sarama": ibm{}}[os.Args[1]]
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<24)
	for lines.Scan() {
		respond(chosen, strings.Fields(lines.Text()))
	}
}

func respond(c client, words []string) {
	defer func() {
		if failure := recover(); failure != nil {
			fmt.Printf("error %q\n", fmt.Sprint(failure))
		}
	}()
	var result any = ""
	switch words[0] {
	case "version":
		info, _ := debug.ReadBuildInfo()
		for _, module := range info.Deps {
			if strings.HasSuffix(module.Path, "/"+os.Args[1]) {
				result = module.Version[1:]
			}
		}
	case "create":
		c.create(words[1], must(strconv.Atoi(words[2])))
	case "topics":
		result = c.topics()
	case "groups":
		result = c.groups()
	case "committed":
		result = c.committed(words[1])
	case "delete":
		c.delete(words[1])
	case "produce":
		var records [][]string
		for _, word := range words[3:] {
			records = append(records, strings.Split(word, ","))
		}
		c.produce(words[1], words[2], records)
	case "consume":
		result = c.consume(words[1], must(strconv.Atoi(words[2])))
	case "follow":
		franz{}.follow(words[1])
	case "member":
		franz{}.member(words[1])
	case "transact":
		c.transact(words[1])
	}
	fmt.Println("ok", strings.Trim(fmt.Sprint(result), "[]"))
}

func tlsConfig() *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(os.Getenv("KAFKA_CA"))))
	return &tls.Config{RootCAs: roots}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
