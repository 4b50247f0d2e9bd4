// Pushes, pops and acks with the client that OpenAPI Generator has made. The argument is the broker's URL.

import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.openapitools.client.ApiClient;
import org.openapitools.client.api.*;
import org.openapitools.client.model.*;

void main(String[] args) throws Exception {
  var client = new ApiClient();
  client.updateBaseUri(args[0]);

  var item = new DelayableItem().queue("java").transactionId("first").payload(Map.of("total", 9));
  var pushed = new PushApi(client).push(new PushBody().items(List.of(item)), null, null);
  check(pushed.toString().contains("queued"), pushed);

  var message = pop(client).getMessages().getFirst();
  long offset = message.getOffset();
  check(offset == 0 && message.getData().equals(Map.of("total", 9)), message);

  var ack =
      new SingleAckBody()
          .transactionId(message.getTransactionId())
          .partitionId(message.getPartitionId().toString())
          .leaseId(message.getLeaseId());
  var acked = new AcknowledgeApi(client).ack(new AckBody(ack), null, null, null);
  check(acked.toString().contains("success: true"), acked);

  var totals = new QueuesApi(client).showQueue("java", null, null, null, null).getTotals();
  check(totals.getCompleted() == 1 && totals.getPending() == 0, totals);
}

/** The method has an argument for each parameter of the route, and a new parameter must not break this check. */
PopAnswer pop(ApiClient client) throws Exception {
  Method method =
      Arrays.stream(PopApi.class.getMethods())
          .filter(it -> it.getName().equals("popQueue"))
          .findFirst()
          .orElseThrow();
  var arguments = new Object[method.getParameterCount()];
  arguments[0] = "java";
  return (PopAnswer) method.invoke(new PopApi(client), arguments);
}

void check(boolean isRight, Object response) {
  if (!isRight) throw new AssertionError(response);
}
