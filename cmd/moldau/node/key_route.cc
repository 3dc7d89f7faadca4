// Looks a key up as the HTTP caller, and turns the outcome into a status.
#include "cmd/moldau/node/key_route.h"

#include <algorithm>
#include <string>
#include <utility>

#include "client/key_lookup.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/time_text.h"
#include "controller/topic_name.h"
#include "http/route.h"

namespace moldau::cmd {
namespace {

// Longer than a change of leaders takes.
constexpr base::Duration kKeyRouteTime = std::chrono::seconds(15);

int lookup_status(const client::ClientError& error) {
  switch (error.code) {
    case wire::ErrorCode::kUnknownTopicOrPartition:
      return 404;
    case wire::ErrorCode::kTopicAuthorizationFailed:
    case wire::ErrorCode::kPolicyViolation:
      return 403;
    case wire::ErrorCode::kInvalidConfig:
      return 409;
    case wire::ErrorCode::kThrottlingQuotaExceeded:
      return 429;
    default:
      return client::Cluster::worth_retrying(error) ? 503 : 502;
  }
}

console::Refusable<client::KeyQuery> key_query_in(const console::Exchange& exchange) {
  const std::string& topic = exchange.parameter("topic");
  if (const auto problem = controller::topic_name_problem(topic)) {
    return console::refusal(400, *problem);
  }
  const base::Timestamp now = exchange.loop().wall_now();
  client::KeyQuery query{.topic = base::TopicName(topic),
                         .keys = {base::SharedBytes::copy_of(exchange.parameter("key"))},
                         .deadline = exchange.loop().now() + kKeyRouteTime};
  std::optional<std::string> text = exchange.query("at");
  if (!text) return query;
  auto at = parse_instant("at", *text, now);
  if (const std::size_t space = text->rfind(' '); !at && space != std::string::npos) {
    (*text)[space] = '+';  // That of a time zone, which a query turns into a space.
    if (const auto zoned = parse_instant("at", *text, now)) at = zoned;
  }
  if (!at) return console::refusal(400, at.error());
  query.at = *at;
  return query;
}

console::Outcome value_response(const client::KeyAnswer& answer) {
  const client::KeyVersion* newest = answer.newest();
  if (newest == nullptr && answer.past_removed) {
    return console::refusal(410, "compaction or retention has removed that past");
  }
  if (newest == nullptr) return console::refusal(404, "the topic has no such key");
  if (!newest->value) {
    return console::refusal(404, "the key was deleted at " + iso_time(newest->timestamp));
  }
  return console::Response{
      .content_type = "application/octet-stream",
      .body = std::string(newest->value->text()),
      .headers = {{"Cache-Control", "no-store"},
                  {"Kafka-Partition", std::to_string(newest->partition.value())},
                  {"Kafka-Offset", std::to_string(newest->offset.value())},
                  {"Kafka-Timestamp", std::to_string(newest->timestamp.value())}}};
}

rt::Task<console::Outcome> serve_key(console::Exchange* exchange) {
  std::vector<broker::HttpRight> rights(
      1,
      {metadata::AclOperation::kRead, metadata::AclResource::kTopic, exchange->parameter("topic")});
  CO_TRY(co_await exchange->admit(std::move(rights)));
  client::KeyQuery query = CO_TRY(key_query_in(*exchange));
  // Not the client of the routes that write: that one creates the topics which it misses.
  client::Cluster* cluster = CO_TRY(exchange->kafka("moldau-lookup"));
  const auto answers = co_await client::look_up(cluster, std::move(query));
  if (!answers) co_return console::refusal(lookup_status(answers.error()), answers.error().message);
  co_return value_response(answers->front());
}

}  // namespace

void add_key_route(console::Console& console) {
  console.add({.method = "GET", .path = "/v1/topics/{topic}/keys/{key...}", .handler = &serve_key});
}

}  // namespace moldau::cmd
