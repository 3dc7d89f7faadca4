// Opens and renews the connection of a PeerChannel.
#include "peers/peer_channel.h"

#include "base/endian.h"

namespace moldau::broker {
namespace {

// A client's change must not be repeated early. The second CreateTopics would find that its topic
// exists, and the first DeleteTopics could arrive after the client has created the topic anew.
bool may_change_metadata(base::Bytes request) {
  if (request.size() < sizeof(std::int16_t)) return false;
  const auto key = static_cast<wire::ApiKey>(base::load_be<std::int16_t>(request.data()));
  return key != wire::ApiKey::kDescribeQuorum && key != wire::ApiKey::kListPartitionReassignments;
}

}  // namespace

PeerChannel::PeerChannel(rt::Loop& loop, PeerLocator locate, PeerOptions options,
                         std::string_view nobody)
    : loop_(&loop),
      locate_(std::move(locate)),
      nobody_(nobody),
      dialer_(loop, std::move(options)),
      opening_(loop) {}

rt::Task<client::ClientResult<PeerChannel::ChannelPtr>> PeerChannel::open(rt::StopToken token) {
  const auto turn = co_await opening_.lock();
  if (channel_ != nullptr && (channel_->closed() || locate_().value_or(peer_) != peer_)) {
    co_await channel_->close_and_join();
    channel_.reset();
  }
  if (shut_) co_return client::fail(client::ClientErrorKind::kStopped, "the node stops");
  const std::optional<Peer> peer = locate_();
  if (!peer) co_return client::fail(client::ClientErrorKind::kConnection, std::string(nobody_));
  if (channel_ != nullptr) co_return channel_;
  if (std::exchange(peer_, *peer) != *peer) {
    silence_ = {};
    dialer_.reset_timeout();
  }
  denials_ = {};
  rt::StopSource connecting;
  const rt::OnStop passed(token, [&connecting] { connecting.request_stop(); });
  connecting_ = &connecting;
  auto opened = co_await dialer_.connect(peer_, rt::StopToken(connecting));
  connecting_ = nullptr;
  channel_ = CO_TRY(std::move(opened));
  if (connecting.stop_requested()) channel_->close();
  co_return channel_;
}

base::Duration PeerChannel::silence_timeout(base::Bytes enveloped) const {
  const TimeoutRange range = dialer_.timeouts().silence;
  const PeerOptions& options = dialer_.options();
  // The node's own controller is far more likely slow than out of reach.
  const bool forwards_to_self =
      options.purpose == PeerPurpose::kForwarding && peer_.id == options.settings.self;
  if (forwards_to_self || may_change_metadata(enveloped)) return range.max;
  return silence_.at(loop_->now(), range);
}

void PeerChannel::note_end(base::Instant began, const client::ClientError* error) {
  if (error == nullptr) {
    silence_.succeeded(began, loop_->now(), dialer_.timeouts().silence);
  } else if (error->kind == client::ClientErrorKind::kTimeout) {
    loop_->mark("gave up a silent connection");
    silence_.expired(began, loop_->now());
  }
}

void PeerChannel::note_role(client::Channel& channel, bool denied) {
  if (channel.closed()) return;
  ASSERT(&channel == channel_.get());
  if (denials_.last_too_long(denied, loop_->now())) dialer_.drop_denied(peer_, channel);
}

void PeerChannel::follow_peer(std::string_view why) {
  if (locate_() != peer_) abandon(why);
}

void PeerChannel::abandon(std::string_view why) {
  if (connecting_ != nullptr) connecting_->request_stop();
  if (channel_ != nullptr) channel_->close_because(why);
}

void PeerChannel::shut() {
  shut_ = true;
  abandon("the node stops");
}

rt::Task<> PeerChannel::close() {
  const auto turn = co_await opening_.lock();
  if (channel_ != nullptr) co_await channel_->close_and_join();
  channel_.reset();
}

}  // namespace moldau::broker
