#include "node/empty_voters.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "rt/scope.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

// After so long without a greeting, whoever accepted the connection is asked for a sign of life.
constexpr base::Duration kGreetingWait = std::chrono::seconds(5);
// A founder asks sooner, because the others may have gone on a moment before it was formatted.
constexpr base::Duration kFounderGreetingWait = std::chrono::milliseconds(500);
constexpr base::Duration kKnockPause = std::chrono::milliseconds(200);
constexpr base::Duration kMeetingReport = std::chrono::seconds(30);
constexpr std::string_view kGreetingStart = "moldau-empty-voter ";
// An ApiVersions request. A formatted node sends a response, or with TLS closes the connection.
constexpr std::string_view kSignOfLifeRequest{"\0\0\0\12\0\22\0\0\0\0\0\0\377\377", 14};
constexpr std::size_t kGreetingBytesMax = 512;
constexpr std::size_t kGreetingsAtOnceMax = 64;

rt::Task<> close_if_silent(rt::Loop* loop, rt::Connection* connection, base::Duration wait,
                           bool* silent, rt::StopToken token) {
  *silent = co_await rt::sleep_for(*loop, wait, token);
  if (*silent) connection->close();
}

bool may_be_greeting(std::string_view text) {
  return kGreetingStart.starts_with(text.substr(0, kGreetingStart.size()));
}

// A greeting, or the start of something else; nothing when the peer stayed connected and silent.
rt::Task<std::optional<std::string>> read_greeting(rt::Loop* loop, rt::Connection* connection,
                                                   base::Duration wait = kGreetingWait) {
  bool silent = false;
  rt::Scope timer(*loop);
  timer.spawn(close_if_silent(loop, connection, wait, &silent, timer.token()));
  std::string text;
  std::array<std::byte, kGreetingBytesMax> piece{};
  while (may_be_greeting(text) && !text.ends_with('\n') && text.size() < kGreetingBytesMax) {
    const auto count = co_await connection->receive(piece);
    if (!count) break;
    text += base::as_text(base::Bytes(piece).first(*count));
  }
  co_await timer.stop_and_join();
  if (silent && text.empty()) co_return std::nullopt;
  co_return text;
}

// One exchange of greetings tells both sides, so a voter that goes on leaves nobody behind.
class EmptyVoter {
 public:
  EmptyVoter(rt::Loop& loop, VoterMeeting meeting)
      : loop_(&loop), meeting_(std::move(meeting)), scope_(loop) {}

  rt::Task<MetVoters> meet(rt::Listener* listener, rt::StopToken token) {
    scope_.spawn(accept_all(listener));
    for (const NamedNode& other : meeting_.others) scope_.spawn(keep_knocking(other));
    base::Instant report_at = loop_->now() + 3 * kGreetingWait;
    while (!outcome() && co_await rt::sleep_for(*loop_, kKnockPause / 4, token)) {
      if (loop_->now() < report_at) continue;
      LOG_WARN(loop_->log(), "server", "{}", waiting_for());
      report_at = loop_->now() + kMeetingReport;
    }
    const MetVoters met = outcome().value_or(MetVoters::kStopped);
    co_await scope_.stop_and_join();
    co_return met;
  }

 private:
  [[nodiscard]] std::string greeting_of(base::BrokerId id, bool is_founder) const {
    return std::string(kGreetingStart) + "1 " + meeting_.cluster_id + " " +
           std::to_string(id.value()) + (is_founder ? " founder\n" : "\n");
  }

  [[nodiscard]] bool is_greeting_of(base::BrokerId id,
                                    const std::optional<std::string>& heard) const {
    return heard == greeting_of(id, false) || heard == greeting_of(id, true);
  }

  [[nodiscard]] std::optional<MetVoters> outcome() const {
    if (meeting_.is_founder) {
      if (founders_.size() < meeting_.others.size() && formatted_.empty()) return std::nullopt;
      return MetVoters::kFormatted;
    }
    if (empty_.size() == meeting_.others.size()) return MetVoters::kAllEmpty;
    // One that was met empty may just have met all others, and counts on this node's vote.
    const auto was_never_empty = [this](base::BrokerId id) { return !empty_.contains(id); };
    const bool joins = meeting_.is_static ? 2 * formatted_.size() > meeting_.others.size()
                                          : std::ranges::any_of(formatted_, was_never_empty);
    return joins ? std::optional(MetVoters::kFormatted) : std::nullopt;
  }

  [[nodiscard]] std::string waiting_for() const {
    std::string text =
        meeting_.is_founder
            ? "this node is formatted for a new cluster, and waits until all voters are"
            : "the data directories are empty, and are formatted for a new cluster only when all "
              "voters "
              "run and are empty";
    for (const NamedNode& other : meeting_.others) {
      const auto state = states_.find(other.id.value_or(base::kNoBroker));
      if (state != states_.end()) text += "; " + other.to_string() + " " + state->second;
    }
    return meeting_.is_founder ? text : text + ". " + meeting_.remedy;
  }

  void note_greeting(base::BrokerId id, const std::optional<std::string>& heard) {
    empty_.insert(id);
    formatted_.erase(id);
    const bool is_founder = heard == greeting_of(id, true);
    if (is_founder) founders_.insert(id);
    states_[id] = is_founder ? "waits to found the cluster" : "is empty";
  }

  rt::Task<> accept_all(rt::Listener* listener) {
    while (!scope_.stop_requested()) {
      auto connection = co_await listener->accept(scope_.token());
      if (!connection) {
        co_await rt::sleep_for(*loop_, kKnockPause, scope_.token());
      } else if (scope_.size() < meeting_.others.size() + kGreetingsAtOnceMax) {
        scope_.spawn(greet(std::move(*connection)));
      }
    }
  }

  rt::Task<> greet(rt::ConnectionPtr connection) {
    const rt::CloseOnStop<rt::Connection> closing(*connection, scope_.token());
    const std::string own = greeting_of(meeting_.self, meeting_.is_founder);
    if (!co_await connection->send(base::as_bytes(own))) co_return;
    const auto heard = co_await read_greeting(loop_, connection.get());
    for (const NamedNode& other : meeting_.others) {
      if (other.id && is_greeting_of(*other.id, heard)) note_greeting(*other.id, heard);
    }
  }

  // Whether the peer reacts to a request, and not by a greeting. For a process that is frozen or
  // slow, the system accepts connections too.
  rt::Task<bool> reacts_as_formatted(rt::Endpoint address) {
    auto connection = co_await loop_->net().connect(address, kGreetingWait, scope_.token());
    if (!connection) co_return false;
    const rt::CloseOnStop<rt::Connection> closing(**connection, scope_.token());
    if (!co_await (*connection)->send(base::as_bytes(kSignOfLifeRequest))) co_return false;
    const auto heard = co_await read_greeting(loop_, connection->get());
    co_return heard && (heard->empty() || !may_be_greeting(*heard));
  }

  rt::Task<> knock(base::BrokerId id, rt::Endpoint address) {
    auto connection = co_await loop_->net().connect(address, kGreetingWait, scope_.token());
    std::optional<std::string> heard = "";
    if (connection) {
      const rt::CloseOnStop<rt::Connection> closing(**connection, scope_.token());
      heard = co_await read_greeting(loop_, connection->get(),
                                     meeting_.is_founder ? kFounderGreetingWait : kGreetingWait);
      const std::string own = greeting_of(meeting_.self, meeting_.is_founder);
      if (is_greeting_of(id, heard) && co_await (*connection)->send(base::as_bytes(own))) {
        note_greeting(id, heard);
        co_return;
      }
    }
    // Twice, because a frozen process that is killed closes its connections as well.
    if (!heard && co_await reacts_as_formatted(address) && co_await reacts_as_formatted(address)) {
      formatted_.insert(id);
      states_[id] = "is formatted";
      co_return;
    }
    formatted_.erase(id);
    if (!heard) {
      states_[id] = "accepts connections, but does not answer";
      co_return;
    }
    states_[id] = heard->empty() ? "cannot be reached" : "has another cluster id or node id";
  }

  rt::Task<> keep_knocking(NamedNode other) {
    const base::BrokerId id = other.id.value_or(base::kNoBroker);
    while (!scope_.stop_requested()) {
      co_await knock(id, other.address);
      co_await rt::sleep_for(*loop_, kKnockPause, scope_.token());
    }
  }

  rt::Loop* loop_;
  VoterMeeting meeting_;
  std::set<base::BrokerId> empty_;                // at any time; founders too
  std::set<base::BrokerId> founders_;             // at any time
  std::set<base::BrokerId> formatted_;            // at the last look
  std::map<base::BrokerId, std::string> states_;  // for the log
  rt::Scope scope_;
};

}  // namespace

rt::Task<std::expected<MetVoters, std::string>> meet_voters(rt::Loop* loop, VoterMeeting meeting,
                                                            rt::StopToken token) {
  if (meeting.others.empty()) co_return MetVoters::kAllEmpty;
  const auto listener = co_await loop->net().listen(meeting.listener);
  if (!listener) {
    co_return std::unexpected("cannot listen on " + meeting.listener.to_string() + ": " +
                              listener.error().to_string());
  }
  LOG_INFO(loop->log(), "server", "the data directories are {}: looking for the other voters",
           meeting.is_founder ? "formatted for a new cluster" : "empty");
  EmptyVoter voter(*loop, std::move(meeting));
  const MetVoters met = co_await voter.meet(listener->get(), token);
  (*listener)->close();
  co_return met;
}

}  // namespace moldau::broker
