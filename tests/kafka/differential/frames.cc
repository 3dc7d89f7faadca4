// Frames that are no requests, or not whole, or of versions that nobody knows.
#include "base/endian.h"
#include "tests/kafka/differential/scripts.h"
#include "wire/delete_groups_request.h"
#include "wire/frame.h"
#include "wire/heartbeat_request.h"

namespace moldau::differential {
namespace {

constexpr std::int32_t kCorrelation = 7;
constexpr std::size_t kHeaderBytesMax = 11;  // without a client id

base::ByteChain frame_with(std::int32_t claimed, base::Bytes content) {
  base::ByteBuffer bytes;
  base::store_be(bytes.extend(sizeof claimed).data(), claimed);
  bytes.append(content);
  return base::ByteChain(bytes.freeze());
}

base::ByteChain frame_with(base::Bytes content) {
  return frame_with(static_cast<std::int32_t>(content.size()), content);
}

// A header of version 1 and a body of zeros.
base::ByteChain request_with(std::int16_t key, std::int16_t version, std::size_t body) {
  base::ByteBuffer bytes;
  base::store_be(bytes.extend(2).data(), key);
  base::store_be(bytes.extend(2).data(), version);
  base::store_be(bytes.extend(4).data(), kCorrelation);
  for (std::byte& byte : bytes.extend(2 + body)) byte = std::byte{0};
  return frame_with(bytes.span());
}

rt::Task<> ask_unknown_versions(World& world) {
  for (const wire::ApiInfo& api : wire::apis()) {
    if (!world.both.serves(api.key, api.stable_version)) continue;
    const auto key = static_cast<std::int16_t>(api.key);
    const std::string name(api.name);
    for (const int version : {api.max_version + 1, api.min_version - 1, -1, 32767}) {
      const auto wanted = static_cast<std::int16_t>(version);
      co_await world.both.ask_bytes(name + " of no version", wanted,
                                    request_with(key, wanted, world.rng.below(30)));
    }
  }
  for (const int key : {-1, 4, 5, 6, 7, 999, 32767}) {
    co_await world.both.ask_bytes("an unknown API", 0,
                                  request_with(static_cast<std::int16_t>(key), 0, 8));
  }
}

rt::Task<> send_odd_sizes(World& world) {
  const std::string zeros(64, '\0');
  const base::Bytes content = base::as_bytes(zeros);
  co_await world.both.ask_bytes("a negative size", 0, frame_with(-1, content));
  co_await world.both.ask_bytes("a huge size", 0, frame_with(0x7fffffff, content));
  co_await world.both.ask_bytes("a size over the limit", 0, frame_with(104'857'601, content));
  co_await world.both.ask_bytes("an empty frame", 0, frame_with(0, {}));
  for (const std::size_t size : {1U, 4U, 7U, 8U, 9U, 10U}) {
    co_await world.both.ask_bytes("half a header", 0, frame_with(content.first(size)));
  }
}

// The codec of the request's last byte, and one after it.
template <class Request>
rt::Task<> cut_and_extend(World& world, Request request, std::string name) {
  for (std::int16_t version = Request::kMinVersion; version <= Request::kStableVersion; ++version) {
    if (!world.both.serves(Request::kApiKey, version)) continue;
    const auto frame =
        wire::request_frame(request, version, base::CorrelationId(kCorrelation), std::nullopt);
    ASSERT(frame.has_value());
    const base::SharedBytes whole = frame->flatten();
    const base::Bytes content = whole.span().subspan(sizeof(std::int32_t));
    if (content.size() > kHeaderBytesMax) {
      const std::size_t cut = 1 + world.rng.below(content.size() - kHeaderBytesMax);
      co_await world.both.ask_bytes(name + ", cut off", version,
                                    frame_with(content.first(content.size() - cut)));
    }
    base::ByteBuffer longer;
    longer.append(content);
    longer.append(base::as_bytes("xyz"));
    co_await world.both.ask_bytes(name + ", too long", version, frame_with(longer.span()));
  }
}

}  // namespace

rt::Task<> run_frames(World& world) {
  co_await send_odd_sizes(world);
  co_await ask_unknown_versions(world);
  wire::HeartbeatRequest heartbeat;
  heartbeat.group_id = base::GroupId("nobody's");
  heartbeat.member_id = "stranger";
  co_await cut_and_extend(world, heartbeat, "Heartbeat");
  wire::DeleteGroupsRequest remove;
  remove.groups_names = {heartbeat.group_id};
  co_await cut_and_extend(world, remove, "DeleteGroups");
}

}  // namespace moldau::differential
