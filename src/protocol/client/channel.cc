#include "client/channel.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/block_growth.h"
#include "base/endian.h"
#include "base/reused_memory.h"
#include "client/login.h"
#include "wire/api_versions_request.h"
#include "wire/registry.h"

namespace moldau::client {
namespace {

constexpr std::string_view kSoftwareName = "moldau";
constexpr std::string_view kSoftwareVersion = "0.22.0";
constexpr std::int16_t kApiVersionsNewest = 4;
constexpr std::int16_t kApiVersionsWithTarget = 5;
// Silence is counted in steps, not by the clock: a loop that was held up does not blame the peer.
constexpr int kSilenceSteps = 4;
constexpr base::Duration kSilenceStepMin = std::chrono::microseconds(100);
constexpr int kSessionUsedPercent = 85;
constexpr std::chrono::days kSessionMax(365);
constexpr std::size_t kSizeBytes = sizeof(std::int32_t);
// A claimed size is believed in steps: memory follows the bytes that really come.
constexpr std::size_t kReadStepBytes = std::size_t{1} << 20;
// A fetch of a few partitions fits.
constexpr std::size_t kRequestBytesUsual = 256;
// A large request leaves in pieces, since each one that the system takes shows progress.
constexpr std::size_t kRequestPieceBytes = std::size_t{256} << 10;
// A fetch asks for what a gigabit network carries in one round trip.
constexpr std::int64_t kFetchBytesPerMillisecond = 100 << 10;
constexpr std::int64_t kFarFetchBytesMax = 16 << 20;

// Moves up to one piece from the front of `rest`.
std::vector<base::Bytes> next_piece(std::span<base::Bytes>& rest) {
  std::vector<base::Bytes> piece;
  for (std::size_t room = kRequestPieceBytes; room > 0 && !rest.empty();) {
    const std::size_t taken = std::min(room, rest.front().size());
    piece.push_back(rest.front().first(taken));
    room -= taken;
    rest.front() = rest.front().subspan(taken);
    if (rest.front().empty()) rest = rest.subspan(1);
  }
  return piece;
}

rt::Task<rt::IoResult<void>> receive_all(rt::Connection& connection, base::MutableBytes into,
                                         std::uint64_t* total) {
  while (!into.empty()) {
    const std::size_t count = CO_TRY(co_await connection.receive_announced(into));
    into = into.subspan(count);
    *total += count;
  }
  co_return {};
}

std::string api_name(wire::ApiKey key) {
  const wire::ApiInfo* info = wire::find_api(key);
  return info == nullptr ? "a request" : std::string(info->name);
}

std::unexpected<ClientError> failed_handshake(const rt::Endpoint& with, const rt::TlsError& error) {
  using Kind = rt::TlsError::Kind;
  ClientErrorKind kind = ClientErrorKind::kConnection;
  if (error.kind == Kind::kStopped) kind = ClientErrorKind::kStopped;
  if (error.kind == Kind::kRejected || error.kind == Kind::kNotTls) {
    kind = ClientErrorKind::kAuthentication;
  }
  return fail(kind, "TLS with " + with.to_string() + " failed: " + error.message);
}

}  // namespace

struct Channel::Watchdog : rt::Timer {
  Watchdog(Channel& owner, wire::ApiKey what, base::Instant at)
      : Timer(&Watchdog::fire), channel(&owner), key(what), deadline(at) {
    arm_next();
  }
  Watchdog(const Watchdog&) = delete;
  Watchdog& operator=(const Watchdog&) = delete;
  ~Watchdog() {
    if (armed()) channel->loop_->disarm(*this);
    if (queue != nullptr) channel->loop_->withdraw(*this);
  }
  // What is sent after this call's request says nothing about it.
  [[nodiscard]] std::uint64_t progress() const {
    return channel->received_bytes_ + pieces_when_sent.value_or(channel->sent_pieces_);
  }
  void arm_next() {
    seen = progress();
    rt::Loop& loop = *channel->loop_;
    step_ends =
        loop.now() + std::max<base::Duration>(channel->options_.request_timeout / kSilenceSteps,
                                              kSilenceStepMin);
    loop.arm(*this, past_deadline ? step_ends : std::min(deadline, step_ends));
  }
  static void fire(Job& job) {
    auto& self = static_cast<Watchdog&>(job);
    Channel& owner = *self.channel;
    const base::Instant now = owner.loop_->now();
    if (self.progress() != self.seen || owner.awaits_turn_) {
      self.silent_steps = 0;
    } else if (now >= self.step_ends) {
      ++self.silent_steps;
    }
    self.past_deadline = now >= self.deadline;
    const bool late = self.past_deadline && (owner.options_.strict_deadlines || !owner.receiving_);
    if (!late && self.silent_steps < kSilenceSteps) {
      if (!owner.closed_) self.arm_next();
      return;
    }
    self.fired = true;
    owner.close_reason_ = "no response to " + api_name(self.key) + " within the timeout";
    owner.close();
  }
  Channel* channel;
  wire::ApiKey key;
  base::Instant deadline;
  base::Instant step_ends;
  std::optional<std::uint64_t> pieces_when_sent;
  std::uint64_t seen = 0;  // the progress when this step began
  int silent_steps = 0;
  bool past_deadline = false;
  bool fired = false;
};

Channel::Channel(rt::Loop& loop, rt::ConnectionPtr connection, ChannelOptions options)
    : loop_(&loop),
      connection_(std::move(connection)),
      options_(std::move(options)),
      sending_(loop),
      renewing_(loop),
      in_flight_(loop, kRequestsInFlightMax),
      calls_ended_(loop),
      scope_(loop) {}

rt::Task<Channel::Connected> Channel::connect(rt::Loop& loop, rt::Endpoint endpoint,
                                              ChannelOptions options, rt::StopToken token) {
  if (options.bypass != nullptr) {
    if (auto security = CO_TRY(options.bypass(endpoint))) {
      options.dial = nullptr;
      options.security = std::move(*security);
    }
  }
  if (options.security.stores != nullptr) {
    const auto renewed = co_await current_tls(&loop, *options.security.stores, token);
    if (renewed) options.security.tls = *renewed;
  }
  rt::IoResult<rt::ConnectionPtr> connection;
  if (options.dial != nullptr) {
    connection = options.dial(endpoint);
  } else {
    connection = co_await loop.net().connect(endpoint, options.connect_timeout, token);
  }
  if (!connection) {
    const auto kind = connection.error().code == rt::IoErrorCode::kStopped
                          ? ClientErrorKind::kStopped
                          : ClientErrorKind::kConnection;
    auto failed = fail(
        kind, "cannot connect to " + endpoint.to_string() + ": " + connection.error().to_string());
    failed.error().connect_failed = true;
    failed.error().refused = connection.error().code == rt::IoErrorCode::kRefused;
    co_return failed;
  }
  if (options.receive_buffer_bytes > 0) {
    (*connection)->set_receive_buffer(options.receive_buffer_bytes);
  }
  if (options.security.tls != nullptr) {
    auto secured = co_await loop.net().start_tls(
        std::move(*connection), options.security.tls,
        {.host = endpoint.host, .timeout = options.connect_timeout}, token);
    if (!secured) co_return failed_handshake(endpoint, secured.error());
    *connection = std::move(*secured);
  }
  auto channel = std::make_unique<Channel>(loop, std::move(*connection), std::move(options));
  channel->host_ = endpoint.host;
  channel->scope_.spawn(channel->read_answers());
  ClientResult<void> negotiated;
  {
    const rt::CloseOnStop guard(*channel, token);
    negotiated = co_await channel->negotiate();
    if (negotiated && channel->options_.security.sasl) negotiated = co_await channel->log_in();
  }
  if (!negotiated) {
    co_await channel->close_and_join();
    if (const rt::TlsPeer* tls = channel->connection_->tls(); tls && !tls->failure.empty()) {
      co_return failed_handshake(endpoint,
                                 {.kind = rt::TlsError::Kind::kRejected, .message = tls->failure});
    }
    ClientError error = negotiated.error();
    if (error.kind == ClientErrorKind::kConnection && channel->connection_->tls() == nullptr &&
        channel->options_.dial == nullptr && channel->api_versions_.api_keys.empty()) {
      error.message += " (a listener with TLS does that to a client without)";
    }
    co_return std::unexpected(std::move(error));
  }
  co_return channel;
}

rt::Task<ClientResult<void>> Channel::log_in() {
  const base::Instant began = loop_->now();
  const base::Milliseconds64 lifetime =
      CO_TRY(co_await options_.security.sasl->log_in(this, scope_.token()));
  const base::Milliseconds64 kept = std::min<base::Milliseconds64>(lifetime, kSessionMax);
  renew_at_ = lifetime.count() > 0 ? began + kept * kSessionUsedPercent / 100 : base::kNever;
  co_return {};
}

rt::Task<> Channel::renew_login() {
  const auto turn = co_await renewing_.lock();
  if (closed_ || loop_->now() < renew_at_) co_return;
  const auto renewed = co_await log_in();
  if (renewed) co_return;
  if (close_reason_.empty()) close_reason_ = renewed.error().message;
  close();
}

// The newest version first. A broker that does not know it answers in version 0 and names the
// versions of ApiVersions alone, so it is asked again (KIP-511).
rt::Task<ClientResult<void>> Channel::negotiate() {
  const ChannelTarget& target = options_.target;
  const std::int16_t newest =
      target.node == base::kNoBroker ? kApiVersionsNewest : kApiVersionsWithTarget;
  wire::ErrorCode code = CO_TRY(co_await ask_versions(newest));
  if (code == wire::ErrorCode::kRebootstrapRequired) {
    co_return fail(code, connection_->peer().to_string() + " is not node " +
                             std::to_string(target.node.value()) + " of cluster " +
                             target.cluster_id);
  }
  if (code == wire::ErrorCode::kUnsupportedVersion) {
    const auto common = common_version(wire::ApiKey::kApiVersions, 0, kApiVersionsNewest);
    code = CO_TRY(co_await ask_versions(common.value_or(0)));
  }
  if (code != wire::ErrorCode::kNone) {
    co_return fail(code, connection_->peer().to_string() + " refused to say which versions it " +
                             "serves: " + wire::to_string(code));
  }
  co_return {};
}

rt::Task<ClientResult<wire::ErrorCode>> Channel::ask_versions(std::int16_t version) {
  wire::ApiVersionsRequest request;
  request.client_software_name = kSoftwareName;
  request.client_software_version = kSoftwareVersion;
  if (version >= kApiVersionsWithTarget) {
    request.cluster_id = options_.target.cluster_id;
    request.node_id = options_.target.node;
  }
  const base::CorrelationId id = next_id();
  auto frame = wire::request_frame(request, version, id, options_.client_id);
  if (!frame) co_return std::unexpected(malformed(wire::ApiKey::kApiVersions, frame.error()));
  const base::SharedBytes bytes = CO_TRY(co_await exchange(
      {.key = wire::ApiKey::kApiVersions, .version = version, .id = id}, std::move(*frame)));
  // The error code comes first in every version.
  const bool refused = bytes.size() >= sizeof(std::int16_t) &&
                       base::load_be<std::int16_t>(bytes.data()) ==
                           static_cast<std::int16_t>(wire::ErrorCode::kUnsupportedVersion);
  wire::Reader in(bytes);
  api_versions_ = {};
  const auto decoded = decode(api_versions_, refused ? std::int16_t{0} : version, in);
  if (!decoded) {
    co_return std::unexpected(malformed(wire::ApiKey::kApiVersions, decoded.error()));
  }
  co_return api_versions_.error_code;
}

std::optional<std::int16_t> Channel::common_version(wire::ApiKey key, std::int16_t ours_min,
                                                    std::int16_t ours_max) const {
  for (const auto& api : api_versions_.api_keys) {
    if (api.api_key != static_cast<std::int16_t>(key)) continue;
    const std::int16_t newest = std::min(api.max_version, ours_max);
    if (newest < std::max(api.min_version, ours_min)) return std::nullopt;
    return newest;
  }
  return std::nullopt;
}

base::CorrelationId Channel::next_id() {
  const base::CorrelationId id(next_correlation_id_);
  next_correlation_id_ = (next_correlation_id_ + 1) & 0x7fffffff;
  return id;
}

rt::Task<bool> Channel::send_frame(base::ByteChain frame, std::shared_ptr<Pending> pending) {
  const auto turn = co_await sending_.lock();
  if (closed_) co_return false;
  if (pending != nullptr) pending_.push_back(std::move(pending));
  base::ReusedVector<base::Bytes> slices;
  slices.reserve(frame.parts().size());
  for (const auto& part : frame.parts()) slices.push_back(part.span());
  rt::IoResult<std::size_t> sent = 0;
  if (frame.size() <= kRequestPieceBytes) {
    sent = co_await connection_->send(slices);
  } else {
    for (std::span<base::Bytes> rest = slices; sent && !rest.empty(); ++sent_pieces_) {
      const std::vector<base::Bytes> piece = next_piece(rest);
      sent = co_await connection_->send(piece);
    }
  }
  if (!sent) {
    if (close_reason_.empty()) close_reason_ = sent.error().to_string();
    close();
  }
  co_return !closed_;
}

rt::Task<ClientResult<void>> Channel::call_untyped(CallMessages messages, std::int16_t version_max,
                                                   base::Instant deadline) {
  const auto version = common_version(messages.key(), messages.version_min(), version_max);
  if (!version) co_return std::unexpected(unsupported(messages.key()));
  co_return co_await call_untyped_at(messages, *version, deadline);
}

rt::Task<ClientResult<void>> Channel::call_untyped_at(CallMessages messages, std::int16_t version,
                                                      base::Instant deadline) {
  const Exchange what{
      .key = messages.key(), .version = version, .id = next_id(), .deadline = deadline};
  wire::Writer out(kRequestBytesUsual);
  wire::begin_request(out, what.key, version, what.id, options_.client_id);
  messages.encode_request(version, out);
  auto frame = wire::end_frame(out);
  if (!frame && frame.error() == wire::WireError::kStringTooLong) {
    co_return std::unexpected(
        ClientError{.kind = ClientErrorKind::kUsage,
                    .message = "a name or value is too long: Kafka's protocol takes 32767 bytes"});
  }
  if (!frame) co_return std::unexpected(malformed(what.key, frame.error()));
  const base::Instant began = loop_->now();
  const base::SharedBytes bytes = CO_TRY(co_await exchange(what, std::move(*frame)));
  // Not any call: an edge responds to some by itself.
  if (what.key == wire::ApiKey::kFetch) {
    const base::Duration took = loop_->now() - began;
    quickest_fetch_ = std::min(quickest_fetch_.value_or(took), took);
  }
  wire::Reader in(bytes);
  if (auto decoded = messages.decode_response(version, in); !decoded) {
    co_return std::unexpected(malformed(what.key, decoded.error()));
  }
  co_return {};
}

rt::Task<ClientResult<base::SharedBytes>> Channel::exchange(Exchange what, base::ByteChain frame) {
  struct Counted {
    explicit Counted(Channel& owner) : channel(&owner) { ++channel->calls_; }
    Counted(const Counted&) = delete;
    Counted& operator=(const Counted&) = delete;
    ~Counted() {
      if (slot) channel->in_flight_.release(1);
      if (--channel->calls_ == 0) channel->calls_ended_.notify_all();
    }
    Channel* channel;
    bool slot = false;
  } counted(*this);
  // The calls that wait for a login may hold all the slots.
  const bool logs_in =
      what.key == wire::ApiKey::kSaslHandshake || what.key == wire::ApiKey::kSaslAuthenticate;
  if (!logs_in) counted.slot = co_await in_flight_.acquire(1, scope_.token());
  if ((!logs_in && !counted.slot) || closed_) co_return std::unexpected(broken());

  Watchdog watchdog(*this, what.key, what.deadline);
  const auto ended = [&] {
    ClientError error = broken();
    if (watchdog.fired) error.kind = ClientErrorKind::kTimeout;
    return std::unexpected(std::move(error));
  };
  if (!logs_in && !handing_over_ && (renewing_.locked() || loop_->now() >= renew_at_)) {
    co_await renew_login();
  }
  if (!what.wants_answer) {
    if (!co_await send_frame(std::move(frame), nullptr)) co_return ended();
    co_return base::SharedBytes{};
  }
  rt::Event done(*loop_);
  const auto pending = std::allocate_shared<Pending>(base::ReusedAllocator<Pending>());
  pending->id = what.id;
  pending->done = &done;
  const bool sent = co_await send_frame(std::move(frame), pending);
  watchdog.pieces_when_sent = sent_pieces_;
  if (sent && !pending->answer) co_await done.wait();
  pending->done = nullptr;
  if (!pending->answer) co_return ended();
  wire::Reader in(*pending->answer);
  const auto id = wire::decode_response_header(what.key, what.version, in);
  if (!id) co_return std::unexpected(malformed(what.key, id.error()));
  co_return pending->answer->slice(in.position());
}

rt::Task<ClientResult<base::SharedBytes>> Channel::read_frame() {
  const auto ended = [](const rt::IoError& error) {
    return fail(ClientErrorKind::kConnection, error.to_string());
  };
  std::array<std::byte, kSizeBytes> prefix;
  receiving_ = false;
  auto received = co_await receive_all(*connection_, prefix, &received_bytes_);
  if (!received) co_return ended(received.error());
  const auto size = base::load_be<std::int32_t>(prefix.data());
  // The first bytes of an alert, with which Kafka's TLS listeners refuse plain requests.
  if (size >> 16 == 0x1503) {
    co_return fail(ClientErrorKind::kMalformed, "the broker speaks TLS on that port");
  }
  if (size < static_cast<std::int32_t>(sizeof(std::int32_t)) ||
      static_cast<std::size_t>(size) > kResponseBytesMax) {
    co_return fail(ClientErrorKind::kMalformed,
                   "a response of " + std::to_string(size) + " bytes is outside the limits");
  }
  receiving_ = true;
  if (const auto turn = turn_.lock();
      turn && !turn->held_ && std::cmp_greater(size, turn->free_bytes_)) {
    awaits_turn_ = true;
    turn->held_ = co_await turn->turns_->acquire(1, scope_.token());
    awaits_turn_ = false;
    if (!turn->held_) co_return std::unexpected(broken());
  }
  auto left = static_cast<std::size_t>(size);
  base::ByteBuffer buffer;
  if (disk_alignment_ > 0) buffer = base::ByteBuffer::for_disk(left, disk_alignment_);
  const std::size_t filling = buffer.size();
  while (left > 0) {
    buffer.reserve(base::next_capacity(buffer.size() + left, buffer.size(), kReadStepBytes));
    const std::size_t step = std::min(left, buffer.capacity() - buffer.size());
    received = co_await receive_all(*connection_, buffer.extend(step), &received_bytes_);
    if (!received) co_return ended(received.error());
    left -= step;
  }
  co_return buffer.freeze().slice(filling);
}

rt::Task<> Channel::read_answers() {
  for (;;) {
    auto frame = co_await read_frame();
    if (!frame) {
      if (close_reason_.empty()) close_reason_ = frame.error().message;
      break;
    }
    const base::CorrelationId id(base::load_be<std::int32_t>(frame->data()));
    if (pending_.empty() || pending_.front()->id != id) {
      close_reason_ = "the broker sent a response without a request";
      break;
    }
    const std::shared_ptr<Pending> pending = pending_.front();
    pending_.pop_front();
    pending->answer = std::move(*frame);
    if (pending->done != nullptr) pending->done->set();
    if (handing_over_) co_return;
  }
  close();
}

rt::Task<ClientResult<Channel::HandedOver>> Channel::hand_over(std::int16_t key,
                                                               std::int16_t version,
                                                               base::SharedBytes body,
                                                               rt::StopToken token) {
  const base::CorrelationId id = next_id();
  wire::Writer out;
  out.i32(0);
  out.i16(key);
  out.i16(version);
  out.i32(id.value());
  out.null_string(false);
  out.raw(body.span());
  out.patch_i32(0, static_cast<std::int32_t>(out.size() - kSizeBytes));
  handing_over_ = true;
  ClientResult<base::SharedBytes> response;
  {
    const rt::CloseOnStop guard(*this, token);
    // The response has the header of an ApiVersions response.
    response = co_await exchange({.key = wire::ApiKey::kApiVersions, .version = 0, .id = id},
                                 out.finish().value_or(base::ByteChain()));
  }
  if (!response) {
    co_await close_and_join();
    co_return std::unexpected(std::move(response).error());
  }
  closed_ = true;
  co_await scope_.stop_and_join();
  co_return HandedOver{.connection = std::move(connection_), .response = std::move(*response)};
}

std::int32_t Channel::fetch_bytes(std::int32_t near) const {
  const auto round_trip =
      std::chrono::duration_cast<base::Milliseconds64>(quickest_fetch_.value_or(base::Duration(0)));
  const std::int64_t far =
      std::min(round_trip.count() * kFetchBytesPerMillisecond, kFarFetchBytesMax);
  return std::max(near, static_cast<std::int32_t>(far));
}

void Channel::allow_silence(base::Duration timeout) {
  options_.request_timeout = calls_ == 0 ? timeout : std::max(timeout, options_.request_timeout);
}

void Channel::close_because(std::string_view reason) {
  if (!closed_) close_reason_ = reason;
  close();
}

void Channel::close() {
  if (closed_) return;
  closed_ = true;
  connection_->close();
  scope_.stop();
  for (const auto& pending : pending_) {
    if (pending->done != nullptr) pending->done->set();
  }
  pending_.clear();
}

rt::Task<> Channel::close_and_join() {
  close();
  co_await scope_.join();
  while (calls_ > 0) co_await calls_ended_.wait();
}

ClientError Channel::broken() const {
  return {.kind = ClientErrorKind::kConnection,
          .message = "the connection to " + connection_->peer().to_string() + " ended" +
                     (close_reason_.empty() ? "" : ": " + close_reason_)};
}

ClientError Channel::unsupported(wire::ApiKey key) {
  return {
      .kind = ClientErrorKind::kUnsupported,
      .message = "the broker serves no version of " + api_name(key) + " that this client knows"};
}

ClientError Channel::malformed(wire::ApiKey key, wire::WireError error) {
  return {.kind = ClientErrorKind::kMalformed,
          .message =
              "a message of " + api_name(key) + " is malformed: " + std::string(to_string(error))};
}

}  // namespace moldau::client
