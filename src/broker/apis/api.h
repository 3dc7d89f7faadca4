// The APIs that a listener serves: one row per api key with the versions we advertise, the
// function that serves it and the memory that this takes. What has no row is neither advertised nor
// answered. A handler is a coroutine from a decoded request to a response; the glue around it
// (decode, header, encode) is in serve.h. Handlers run on the loop of the connection.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "apis/routing.h"
#include "base/bytes.h"
#include "rt/task.h"
#include "server/frame_budget.h"
#include "server/request.h"
#include "server/request_context.h"
#include "wire/api_key.h"
#include "wire/error_counts.h"
#include "wire/reader.h"
#include "wire/writer.h"

namespace moldau::broker {

class ApiContext;

// Passes a shard to a handler, whether that takes ApiContext& or ApiContext*.
class ShardArgument {
 public:
  explicit ShardArgument(ApiContext& shard) : shard_(&shard) {}
  operator ApiContext&() const { return *shard_; }
  operator ApiContext*() const { return shard_; }

 private:
  ApiContext* shard_;
};

// A function from a request's bytes to the response's, in any of three forms; or none.
class Serve {
 public:
  using ByReference = rt::Task<Answer> (*)(ApiContext& shard, Request request);
  using ByPointer = rt::Task<Answer> (*)(ApiContext* shard, Request request);
  using WithOwner = rt::Task<Answer> (*)(void* owner, ApiContext* shard, Request request);

  constexpr Serve() = default;
  constexpr Serve(ByReference function) : by_reference_(function) {}
  constexpr Serve(ByPointer function) : by_pointer_(function) {}
  constexpr Serve(WithOwner function, void* owner) : with_owner_(function), owner_(owner) {}
  // Calls kFunction(owner, shard, request).
  template <auto kFunction, class Owner>
  static Serve with(Owner* owner) {
    return {&call_with<kFunction, Owner>, owner};
  }

  explicit operator bool() const {
    return by_reference_ != nullptr || by_pointer_ != nullptr || with_owner_ != nullptr;
  }
  [[clang::coro_wrapper, clang::coro_disable_lifetimebound]] rt::Task<Answer> operator()(
      ApiContext& shard, Request&& request) const {
    if (by_reference_ != nullptr) return by_reference_(shard, std::move(request));
    if (by_pointer_ != nullptr) return by_pointer_(&shard, std::move(request));
    return with_owner_(owner_, &shard, std::move(request));
  }

 private:
  template <auto kFunction, class Owner>
  [[clang::coro_wrapper]] static rt::Task<Answer> call_with(void* owner, ApiContext* shard,
                                                            Request request) {
    return kFunction(static_cast<Owner*>(owner), shard, std::move(request));
  }

  ByReference by_reference_ = nullptr;
  ByPointer by_pointer_ = nullptr;
  WithOwner with_owner_ = nullptr;
  void* owner_ = nullptr;
};

// What the response takes of stored state, which the request does not name (response_sizes.h).
using ResponseBytes = std::size_t (*)(ApiContext& shard, const Request& request);

struct Api {
  wire::ApiKey key;
  std::int16_t min_version;
  std::int16_t max_version;
  Serve on_broker = {};  // none: not served on that kind of listener
  Serve on_controller = {};
  // Later requests of the connection start before this one is answered; answers keep their order.
  bool pipelined = false;
  Routing routing = Routing::kUndecided;
  // What the handler and the response take for each entry of the request's lists. Without a value
  // it is kEntryBytes of api.cc. With 0 only the decoded size counts.
  std::optional<std::size_t> entry_bytes = std::nullopt;
  // The handler may copy the strings around a list for each of its entries.
  bool copies_names = true;
  bool awaits_group = false;  // for as long as the other members like
  ResponseBytes response_bytes = nullptr;
  bool awaits_nodes = false;  // while it holds response_bytes

  [[nodiscard]] const Serve& on(ListenerKind listener) const {
    return listener == ListenerKind::kBroker ? on_broker : on_controller;
  }
};

// Writes the response header; the body follows.
void encode_response_header(const RequestContext& context, wire::Writer& out);

// The frame of a response; closes the connection when the response cannot be encoded, which is a
// bug of ours that the log names.
template <class Response>
Answer answer(ApiContext& shard, const RequestContext& context, const Response& response);

// An answer's block takes at most this much at once; it grows when more has to be copied into it.
inline constexpr std::size_t kAnswerBlockBytes = std::size_t{64} << 10;

// A decoded request may take this many times its frame, or what is free in the loop's budget if
// that is more. The densest honest requests (topics with names of a few bytes) stay well below.
inline constexpr std::size_t kDecodedBytesPerFrameByte = 32;
inline constexpr std::size_t kDecodedBytesMin = std::size_t{64} << 10;

// The budget of decoded bytes of one request.
[[nodiscard]] std::size_t decoded_bytes_max(const Request& request);
// Whether any client has a quota; and how long this one has to pause after a request for which only
// the time counts.
[[nodiscard]] bool has_quotas(const ApiContext& shard);
[[nodiscard]] rt::Task<base::Milliseconds32> pause_after_request(ApiContext& shard,
                                                                 RequestContext context);

// A frame that is not what its header claims: logged once with the peer; the connection is closed,
// as Kafka does.
[[nodiscard]] Answer refuse_malformed(ApiContext& shard, const RequestContext& context,
                                      const wire::Reader& in);
[[nodiscard]] Answer refuse_unencodable(ApiContext& shard, const RequestContext& context,
                                        wire::WireError error);

// Charges what serving the request takes, which `in` has decoded. Refuses one that cannot fit.
[[nodiscard]] std::optional<Answer> charge_request(ApiContext& shard, const Request& request,
                                                   const wire::Reader& in);

// After charge_request(): a fetch also serves the partitions of its session, which take `bytes`.
[[nodiscard]] std::optional<Answer> charge_session(ApiContext& shard, const Request& request,
                                                   std::size_t bytes);

// The response may hold the member's assignment, or all members of its group.
[[nodiscard]] constexpr bool repeats_group(wire::ApiKey key) {
  using enum wire::ApiKey;
  return key == kJoinGroup || key == kSyncGroup || key == kConsumerGroupHeartbeat ||
         key == kShareGroupHeartbeat || key == kStreamsGroupHeartbeat;
}
// In a container, refuses such a request of a member that has too many under way.
[[nodiscard]] std::optional<Answer> charge_member(ApiContext& shard, const Request& request,
                                                  const base::GroupId& group,
                                                  std::string_view member);

// Decodes and charges the body; nothing, or the answer that refuses it. Bytes that are left over
// are ignored, as Kafka does.
template <class RequestType>
[[nodiscard]] std::optional<Answer> read_body(ApiContext& shard, const Request& request,
                                              RequestType& message) {
  wire::Reader in(request.frame.slice(request.body_from), decoded_bytes_max(request));
  if (!decode(message, request.context.api_version, in)) {
    return refuse_malformed(shard, request.context, in);
  }
  if constexpr (repeats_group(RequestType::kApiKey)) {
    if (auto refused = charge_member(shard, request, message.group_id, message.member_id))
      return refused;
  }
  return charge_request(shard, request, in);
}

// answer() for a caller that can estimate the encoded size, which costs as much as the encoding.
template <class Response>
Answer sized_answer(ApiContext& shard, const RequestContext& context, const Response& response,
                    std::size_t bytes) {
  // Records are not copied into the block: most of a large answer needs no room in it.
  wire::Writer out(std::min(bytes + sizeof(std::int64_t), kAnswerBlockBytes));
  encode_response_header(context, out);
  encode(response, context.api_version, out);
  auto frame = out.finish();
  if (!frame) return refuse_unencodable(shard, context, frame.error());
  return {.frame = std::move(*frame), .errors = out.take_error_codes()};
}

template <class Response>
Answer answer(ApiContext& shard, const RequestContext& context, const Response& response) {
  return sized_answer(shard, context, response, encoded_size(response, context.api_version));
}

// The answer, which says how long the connection pauses after it.
template <class Response>
Answer throttled_answer(ApiContext& shard, const RequestContext& context, Response& response,
                        base::Milliseconds32 throttle) {
  if constexpr (requires { response.throttle_time_ms; }) {
    if (throttle.count() > 0) response.throttle_time_ms = throttle;
  }
  Answer answered = answer(shard, context, response);
  answered.throttle = throttle;
  return answered;
}

}  // namespace moldau::broker
