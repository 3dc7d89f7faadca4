// Opens streams, and pairs requests with their responses.
#include "gateway/internal/targets.h"

#include <algorithm>
#include <utility>

#include "rt/stop.h"
#include "server/client_connection.h"

namespace moldau::broker::gateway {
namespace {

tunnel::Opening opening_for(const RequestContext& context) {
  tunnel::Opening opening;
  opening.principal_type = context.principal.type;
  opening.principal_name = context.principal.name;
  opening.by_token = context.principal.by_token;
  opening.peer = context.peer;
  opening.server_name = context.server_name;
  opening.listener = context.listener->name;
  opening.advertised = context.listener->advertised;
  opening.hops = 1;
  opening.edge = context.listener->edge;
  return opening;
}

bool speaks_for(const tunnel::Opening& opening, const Principal& principal) {
  return opening.principal_name == principal.name && opening.principal_type == principal.type &&
         opening.by_token == principal.by_token;
}

}  // namespace

Targets::Sent::~Sent() {
  if (target_ == nullptr || !turn_ || *turn_ < target_->responded) return;
  target_->unread = std::min(target_->unread, *turn_);
  target_->changed.notify_all();
}

Targets::Sent Targets::send(base::BrokerId node, const RequestContext& context,
                            const base::ByteChain& frame, bool has_response) {
  std::shared_ptr<Target>& target = targets_[node];
  // While requests wait on a stream that has ended, later ones fail with them, and do not overtake.
  if (target != nullptr && target->asked == target->responded &&
      (target->stream->ended() || !speaks_for(target->stream->opening(), context.principal))) {
    // With acks=0, a closed connection is all that a client ever hears of an error.
    if (target->unacknowledged && target->stream->ended()) connection_->hand_back();
    target.reset();
  }
  if (target == nullptr) {
    target = std::make_shared<Target>(*loop_, tunnels_->open(node, opening_for(context)));
  }
  Sent sent(node, target, target->stream->send_frame(frame));
  if (has_response) {
    sent.turn_ = target->asked++;
  } else {
    target->unacknowledged = true;
  }
  return sent;
}

rt::Task<Reply> Targets::receive(Sent sent, Impatience impatience, rt::StopToken token) {
  Target* target = sent.target_.get();
  if (!sent.turn_) co_return co_await target->stream->drained() ? Reply{} : failed(sent);
  const std::uint64_t turn = *sent.turn_;
  const rt::OnStop impatient(impatience == Impatience::kWait ? rt::StopToken() : token, [&] {
    tunnel::Stream& stream = *target->stream;
    if (impatience == Impatience::kWake) {
      stream.wake();
    } else if (impatience == Impatience::kLeave || stream.frames_sent() < sent.frame_) {
      stream.close();
    }
  });
  while (target->responded != turn) {
    if (target->unread < turn) co_return Reply{.outcome = Reply::Outcome::kUnknown, .frame = {}};
    co_await target->changed.wait();
  }
  AnswerBudget::Hold hold(processor_->answer_budget());
  std::optional<base::SharedBytes> frame =
      co_await target->stream->next_frame([&](std::size_t bytes) {
        return processor_->take_relayed(hold, bytes, &connection_->recipient());
      });
  ++target->responded;
  target->changed.notify_all();
  if (!frame) co_return failed(sent);
  failing_since_.erase(sent.node_);
  co_return Reply{.frame = std::move(*frame)};
}

void Targets::finish(base::BrokerId node) {
  if (const auto found = targets_.find(node); found != targets_.end()) {
    found->second->stream->finish();
  }
}

Reply Targets::failed(const Sent& sent) {
  const tunnel::Stream& stream = *sent.target_->stream;
  failure_ = stream.failure().empty() ? "the stream was closed" : stream.failure();
  const base::Instant since = failing_since_.try_emplace(sent.node_, loop_->now()).first->second;
  if (loop_->now() - since > kUnreachableStay) connection_->hand_back();
  const bool unsent = sent.frame_ > stream.frames_sent();
  loop_->mark(unsent ? "relayed request not sent" : "relayed request without a response");
  return {.outcome = unsent ? Reply::Outcome::kNotSent : Reply::Outcome::kUnknown, .frame = {}};
}

}  // namespace moldau::broker::gateway
