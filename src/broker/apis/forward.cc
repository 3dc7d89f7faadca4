#include "apis/forward.h"

#include <algorithm>
#include <array>

#include "apis/api_context.h"
#include "apis/broker_services.h"
#include "apis/handlers.h"
#include "apis/internal_replicas.h"
#include "apis/security/commit_rights.h"
#include "rt/call.h"
#include "wire/default_principal_data.h"
#include "wire/envelope_response.h"

namespace moldau::broker {
namespace {

base::SharedBytes encode_principal(const Principal& principal) {
  wire::Writer out;
  out.i16(kPrincipalVersion);
  encode(wire::DefaultPrincipalData{.type = principal.type,
                                    .name = principal.name,
                                    .token_authenticated = principal.by_token},
         kPrincipalVersion, out);
  auto bytes = out.finish();
  ASSERT(bytes.has_value());
  return bytes->flatten();
}

// The address as the Envelope has it: 4 or 16 raw bytes.
base::SharedBytes address_bytes(const rt::Endpoint& peer) {
  std::array<std::byte, 16> raw{};
  if (const auto size = rt::parse_address(peer.host, raw)) {
    return base::SharedBytes::copy_of(base::Bytes(raw).first(*size));
  }
  // Connections come from numeric addresses; only a simulated peer may have a name.
  return base::SharedBytes::copy_of(base::Bytes(raw).first(4));
}

using Enveloped = client::ClientResult<wire::EnvelopeResponse>;

constexpr base::Duration kRetryPause = std::chrono::milliseconds(50);
// The change is committed: a broker that lags further responds without it.
constexpr base::Duration kCatchUpTimeMax = std::chrono::seconds(2);

bool nobody_answered(const Enveloped& answer) {
  return !answer || answer->error_code == wire::ErrorCode::kNotController;
}

// While the quorum changes its leader there is nobody to ask, or the wrong one: again, until the
// client would not wait any longer.
bool ask_again(const BrokerServices& broker, const Enveloped& answer, base::Instant deadline) {
  return nobody_answered(answer) && broker.serving() &&
         broker.loop0().now() + kRetryPause < deadline;
}

rt::Task<Enveloped> ask_until_answered(BrokerServices& broker, wire::EnvelopeRequest request,
                                       base::Instant deadline) {
  deadline = std::min(deadline, broker.loop0().now() + broker.config().network.request_timeout);
  wire::ForwardId attempt;
  broker.loop0().fill_random(std::as_writable_bytes(std::span(&attempt.id, 1)));
  const base::Offset known = broker.image_offset();
  const wire::UnknownTags others = request.unknown_tags;
  for (;;) {
    request.unknown_tags.clear();
    request.unknown_tags.push_back(wire::forward_id_tag(attempt));
    for (const wire::UnknownTag& tag : others) request.unknown_tags.push_back(tag);
    attempt.repeats_after = known;
    auto answer = co_await broker.controller_channel().call<wire::EnvelopeResponse>(request);
    if (ask_again(broker, answer, deadline)) {
      co_await broker.controller_channel().pause(kRetryPause);
      continue;
    }
    if (!nobody_answered(answer)) co_await catch_up(&broker);
    co_return answer;
  }
}

// The high watermark of the metadata log, as the quorum's leader has it.
rt::Task<std::optional<base::Offset>> committed_end(BrokerServices* broker) {
  if (broker->raft().leader_and_epoch().leader == broker->config().node_id) {
    // A leader that has resigned names itself until it hears of the next one.
    co_return broker->raft().in_touch() ? broker->raft().high_watermark() : std::nullopt;
  }
  wire::DescribeQuorumRequest request;
  auto& topic = request.topics.emplace_back();
  topic.topic_name = base::TopicName("__cluster_metadata");
  topic.partitions.emplace_back();
  const auto quorum =
      co_await broker->controller_channel().call<wire::DescribeQuorumResponse>(std::move(request));
  if (!quorum || quorum->topics.empty() || quorum->topics.front().partitions.empty()) {
    co_return std::nullopt;
  }
  const auto& log = quorum->topics.front().partitions.front();
  const bool known = log.error_code == wire::ErrorCode::kNone && log.high_watermark.value() >= 0;
  co_return known ? std::optional(log.high_watermark) : std::nullopt;
}

}  // namespace

rt::Task<bool> catch_up(BrokerServices* broker) {
  const std::optional<base::Offset> end = co_await committed_end(broker);
  bool read = false;
  if (end) {
    read = co_await broker->publisher().wait_read(*end, broker->loop0().now() + kCatchUpTimeMax);
  }
  co_await broker->publisher().wait_applied();
  co_return read;
}

wire::EnvelopeRequest envelope_of(const RequestContext& context, base::SharedBytes frame) {
  wire::EnvelopeRequest envelope;
  envelope.request_data = std::move(frame);
  envelope.request_principal = encode_principal(context.principal);
  envelope.client_host_address = address_bytes(context.peer);
  add_account_tag(context, envelope.unknown_tags);
  return envelope;
}

rt::Task<std::expected<base::SharedBytes, wire::ErrorCode>> ask_controller(ApiContext& shard,
                                                                           RequestContext context,
                                                                           base::SharedBytes frame,
                                                                           base::Instant deadline) {
  Enveloped answer = co_await rt::call(
      shard.loop(), shard.broker().loop0(),
      ask_until_answered(shard.broker(), envelope_of(context, std::move(frame)), deadline));
  if (answer && answer->error_code == wire::ErrorCode::kNone && answer->response_data) {
    co_return std::move(*answer->response_data);
  }
  LOG_WARN(shard.loop().log(), "forward",
           "the controller did not answer the request of {peer}, api key {api_key} version "
           "{api_version}: {error}",
           context.peer.to_string(), static_cast<std::int16_t>(context.api_key),
           context.api_version,
           answer ? name(answer->error_code) : std::string_view(answer.error().message));
  co_return std::unexpected(nobody_answered(answer) ? wire::ErrorCode::kRequestTimedOut
                                                    : wire::ErrorCode::kUnknownServerError);
}

bool has_default_replicas(const wire::CreateTopicsRequest& request) {
  return std::ranges::any_of(request.topics, [](const auto& topic) {
    return topic.replication_factor == -1 && topic.assignments.empty();
  });
}

rt::Task<Answer> forward_message(ApiContext* shard, Request request,
                                 std::unique_ptr<ForwardedMessage> message) {
  if (auto refused = message->read(*shard, request)) co_return std::move(*refused);
  const base::Instant deadline = message->deadline(shard->loop().now());
  if (message->takes_default_replicas() &&
      !co_await rt::call(shard->loop(), shard->broker().loop0(),
                         await_default_replicas(&shard->broker(), deadline))) {
    LOG_WARN(shard->loop().log(), "forward",
             "the topics of {peer} are not created yet, since further brokers may be starting; "
             "try again, or name a replication factor",
             request.context.peer.to_string());
    co_return message->refuse(*shard, request.context, wire::ErrorCode::kRequestTimedOut);
  }
  auto frame = co_await ask_controller(*shard, request.context, request.frame, deadline);
  if (!frame) co_return message->refuse(*shard, request.context, frame.error());
  base::Milliseconds32 throttle(0);
  if (has_quotas(*shard)) throttle = co_await pause_after_request(*shard, request.context);
  co_return message->respond(*shard, request.context, std::move(*frame), throttle);
}

}  // namespace moldau::broker
