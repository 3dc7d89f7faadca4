// ConsumerGroupHeartbeat: the one request by which a member joins, subscribes, learns and
// acknowledges its partitions, and leaves.
#include <algorithm>
#include <expected>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "coord/internal/consumer_requests.h"
#include "coord/internal/consumer_step.h"
#include "coord/internal/conversion.h"
#include "coord/internal/groups.h"
#include "coord/internal/memory.h"
#include "coord/internal/shard.h"

namespace moldau::coord {
namespace {

using wire::ErrorCode;
using BeatRequest = wire::ConsumerGroupHeartbeatRequest;
using BeatResponse = wire::ConsumerGroupHeartbeatResponse;

// From version 1 the client makes its member id (KIP-1082).
constexpr std::int16_t kOwnMemberIdVersion = 1;
// A member that waits for partitions is asked to come back so many times sooner.
constexpr int kWaitingHaste = 10;
constexpr std::size_t kQuotedRegexBytesMax = 1'000;
// While topics come and go, an expression is matched against all of them no more often.
constexpr base::Duration kMatchPause = std::chrono::seconds(1);

// Empty when it is well-formed.
std::string_view malformed(const Caller& caller, const BeatRequest& request) {
  const std::int32_t epoch = request.member_epoch;
  const bool needs_id =
      caller.version >= kOwnMemberIdVersion || epoch > 0 || epoch == kLeavingEpoch;
  if (needs_id && is_blank(request.member_id)) return "MemberId can't be empty.";
  if (is_blank(request.group_id.view())) return "GroupId can't be empty.";
  if (request.instance_id && is_blank(*request.instance_id)) return "InstanceId can't be empty.";
  if (request.rack_id && is_blank(*request.rack_id)) return "RackId can't be empty.";
  if (epoch == kAwayEpoch && !request.instance_id) return "InstanceId can't be null.";
  if (epoch < kAwayEpoch) return "MemberEpoch is invalid.";
  if (epoch != 0) return {};
  if (request.rebalance_timeout_ms.count() == -1) {
    return "RebalanceTimeoutMs must be provided in first request.";
  }
  if (!request.topic_partitions || !request.topic_partitions->empty()) {
    return "TopicPartitions must be empty when (re-)joining.";
  }
  if (!request.subscribed_topic_names && !request.subscribed_topic_regex) {
    return "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when "
           "(re-)joining.";
  }
  return {};
}

std::unexpected<GroupError> too_many_topics(std::string_view what) {
  return group_error(ErrorCode::kInvalidRequest, std::string(what) + " take more than " +
                                                     std::to_string(kSubscribedBytesMax) +
                                                     " bytes. Subscribe to fewer.");
}

OrGroupError<void> check_beat(const Shard& shard, const Caller& caller,
                              const BeatRequest& request) {
  if (const std::string_view why = malformed(caller, request); !why.empty()) {
    return group_error(ErrorCode::kInvalidRequest, std::string(why));
  }
  const auto& names = request.subscribed_topic_names;
  if (names && charged_bytes(*names) > kSubscribedBytesMax) {
    return too_many_topics("The names of the subscribed topics");
  }
  const auto& served = shard.settings.consumers.assignors;
  const auto& asked = request.server_assignor;
  if (!asked || std::ranges::find(served, *asked) != served.end()) return {};
  return group_error(ErrorCode::kUnsupportedAssignor,
                     "ServerAssignor " + *asked +
                         " is not supported. Supported assignors: " + base::join(served) + ".");
}

// One heartbeat on its way through the checks and the group.
class Beat {
 public:
  Beat(ConsumerStep& turn, const Caller& caller, const BeatRequest& request, RegexMatch& match)
      : turn_(&turn), caller_(&caller), request_(&request), match_(&match) {
    if (request.topic_partitions) {
      places_ = places_in(*request.topic_partitions);
      owned_ = &places_;
    }
  }

  OrGroupError<BeatResponse> run() {
    TRY(check_beat(turn_->shard(), *caller_, *request_));
    TRY(check_group());
    if (request_->member_epoch < 0) return leave();
    member_id_ = request_->member_id.empty() ? base::Uuid::random(turn_->shard().chance).to_string()
                                             : request_->member_id;
    const std::string before_id = TRY(identify());
    const ConsumerMember* before = turn_->group().find(before_id);
    Stored<Subscription> next = next_subscription(before);
    const Subscription& subscription = next ? *next : before->subscription();
    const std::string regex(regex_of(subscription));
    FreshMatch match = TRY(match_if_due(regex, next != nullptr));
    if (next) {
      const std::size_t bytes = charged_bytes(*next) + (match ? charged_bytes(*match) : 0) +
                                (before == nullptr ? 2 * member_id_.size() + 1 : 0);
      if (auto full = turn_->check_room(*caller_, before, bytes)) return std::unexpected(*full);
    }
    TRY(open_group());
    if (request_->member_epoch == 0 && request_->instance_id) take_static_place();
    return advance(std::move(next), std::move(match), regex);
  }

 private:
  [[nodiscard]] OrGroupError<void> check_group() const {
    const std::string& name = turn_->id().value();
    const StoredGroup* stored = turn_->shard().durable.group(turn_->id());
    const bool joins = request_->member_epoch == 0;
    if (!joins && (stored == nullptr || stored->type == GroupType::kClassic)) {
      return member_without_group(request_->member_id, name);
    }
    if (stored == nullptr && caller_->groups_full) {
      turn_->step().group_refused = true;
      return group_error(ErrorCode::kCoordinatorNotAvailable,
                         "This broker has as many groups as moldau.groups.max allows.");
    }
    if (stored == nullptr || stored->type == GroupType::kConsumer) return {};
    if (stored->type == GroupType::kClassic) return {};
    return group_error(ErrorCode::kGroupIdNotFound, "Group " + name + " is not a consumer group.");
  }

  [[nodiscard]] OrGroupError<const ConsumerMember*> known_member() const {
    return coord::known_member(turn_->group(), turn_->id(), request_->member_id,
                               request_->instance_id);
  }

  // A member whose last response was lost comes with the epoch before, and may go on.
  [[nodiscard]] OrGroupError<void> check_epoch(const CurrentAssignment& current) const {
    const std::int32_t said = request_->member_epoch;
    if (said == current.epoch) return {};
    const auto assigned = [&](const auto& place) {
      return find_holding(current.assigned, place) != nullptr;
    };
    if (said < current.epoch && said == current.previous_epoch && owned_ != nullptr &&
        std::ranges::all_of(*owned_, assigned)) {
      return {};
    }
    return group_error(ErrorCode::kFencedMemberEpoch,
                       std::string("The consumer group member has a ") +
                           (said > current.epoch ? "greater" : "smaller") + " member epoch (" +
                           std::to_string(said) +
                           ") than the one known by the group coordinator (" +
                           std::to_string(current.epoch) +
                           "). The member must abandon all its partitions and rejoin.");
  }

  // The id under which the group knows the member, or will.
  [[nodiscard]] OrGroupError<std::string> identify() const {
    if (request_->member_epoch > 0) {
      const ConsumerMember* member = TRY(known_member());
      TRY(check_epoch(member->current()));
      return member_id_;
    }
    const ConsumerGroup& group = turn_->group();
    const auto& instance = request_->instance_id;
    if (!instance) return member_id_;
    const std::string* holder = group.static_member(*instance);
    // With its own id it has lost the response to its join, or was fenced.
    if (holder == nullptr || *holder == member_id_) return member_id_;
    const ConsumerMember& old = *group.find(*holder);
    if ((old.current().epoch == kAwayEpoch || old.classic() != nullptr) &&
        group.find(member_id_) == nullptr) {
      return *holder;
    }
    return group_error(ErrorCode::kUnreleasedInstanceId,
                       "Static member " + member_id_ + " with instance id " + *instance +
                           " cannot join the group because the instance id is owned by " + *holder +
                           " member.");
  }

  // Null when the member says nothing new. A field that is left out stays.
  [[nodiscard]] Stored<Subscription> next_subscription(const ConsumerMember* before) const {
    const BeatRequest& said = *request_;
    const Subscription& now = before == nullptr ? no_subscription() : before->subscription();
    const bool silent = !said.rack_id && !said.subscribed_topic_names &&
                        !said.subscribed_topic_regex && !said.server_assignor &&
                        said.rebalance_timeout_ms.count() == -1 && said.member_epoch > 0;
    if (silent && now.client_id == caller_->client_id && now.client_host == caller_->client_host &&
        !now.classic_member_metadata) {
      return nullptr;
    }
    Subscription next = now;
    if (said.instance_id) next.instance_id = said.instance_id;
    if (said.rack_id) next.rack_id = said.rack_id;
    if (said.rebalance_timeout_ms.count() != -1)
      next.rebalance_timeout_ms = said.rebalance_timeout_ms;
    if (said.server_assignor) next.server_assignor = said.server_assignor;
    if (said.subscribed_topic_regex) next.subscribed_topic_regex = said.subscribed_topic_regex;
    if (said.subscribed_topic_names) {
      next.subscribed_topic_names = *said.subscribed_topic_names;
      normalize(next.subscribed_topic_names);
    }
    next.client_id = caller_->client_id;
    next.client_host = caller_->client_host;
    next.classic_member_metadata.reset();
    return before != nullptr && next == now ? nullptr : to_stored(std::move(next));
  }

  // False when topics or ACLs have come or gone while the driver matched.
  [[nodiscard]] bool match_is_current() const {
    const metadata::Image& now = *turn_->shard().image;
    return match_->image->topic_names().same_as(now.topic_names()) &&
           match_->image->acls().same_as(now.acls());
  }

  // Of an expression that the group has. It also notes the attempt, so that one member matches for
  // all that share it.
  [[nodiscard]] bool begin_matching(const std::string& regex) {
    const Shard& shard = turn_->shard();
    const base::Instant now = turn_->step().moment.now;
    const auto [last, added] = turn_->live().matchings.try_emplace(regex);
    const bool outdated = last->second.names_version != shard.names_version;
    const base::Duration pause = outdated ? kMatchPause : shard.settings.consumers.regex_refresh;
    if (!added && now < last->second.at + pause) return false;
    last->second = {.names_version = 0, .at = now};
    return true;
  }

  // With the rights of this member, for all that share the expression. An expression that the group
  // has already keeps its topics if the new ones are too many, or if it is beyond the limits.
  [[nodiscard]] OrGroupError<FreshMatch> match_if_due(const std::string& regex, bool may_refuse) {
    if (regex.empty()) return std::nullopt;
    const Shard& shard = turn_->shard();
    const MatchedTopics* known = turn_->group().matched(regex);
    if (!match_->topics || match_->regex != regex) {
      if (known != nullptr && (match_->topics || !begin_matching(regex))) return std::nullopt;
      if (!may_refuse && known == nullptr && !begin_matching(regex)) return std::nullopt;
      *match_ = {.regex = regex, .image = shard.image, .topics = std::nullopt};
      return group_error(ErrorCode::kCoordinatorLoadInProgress,
                         "The regular expression has yet to be matched.");
    }
    if (known != nullptr && !match_is_current() &&
        turn_->live().matchings[regex].names_version == shard.names_version) {
      return std::nullopt;  // Another member has brought a newer match.
    }
    matched_ = true;
    MatchedNames& topics = *match_->topics;
    const std::size_t bytes = topics ? charged_bytes(*topics) : 0;
    if (known == nullptr && may_refuse && !topics) {
      return group_error(ErrorCode::kInvalidRegularExpression,
                         "SubscribedTopicRegex `" + regex.substr(0, kQuotedRegexBytesMax) +
                             "` is not a valid regular expression: " + topics.error() + ".");
    }
    if (known == nullptr && bytes > kSubscribedBytesMax) {
      return too_many_topics("The names of the topics that the regular expression matches");
    }
    if (!topics) {
      turn_->step().notes.push_back(
          "group " + turn_->id().value() +
          " gets no new topics by its regular expression: " + topics.error());
    }
    if (!topics || (known != nullptr && known->topics == *topics)) return std::nullopt;
    const std::size_t had = known == nullptr ? 0 : charged_bytes(known->topics);
    if ((known != nullptr || !may_refuse) && bytes > had &&
        (bytes > kSubscribedBytesMax || bytes - had > caller_->bytes_left_for_members())) {
      turn_->step().notes.push_back(
          "group " + turn_->id().value() + " does not get the new topics that match " +
          regex.substr(0, kQuotedRegexBytesMax) + ": there is no room for so many names");
      return std::nullopt;
    }
    return std::move(*topics);
  }

  // The first change: a group that is not there, or is a classic one, becomes a consumer group.
  [[nodiscard]] OrGroupError<void> open_group() {
    Shard& shard = turn_->shard();
    if (consumer_group(shard, turn_->id()) != nullptr) return {};
    const GroupStatus status = status_of(shard, turn_->id());
    if (status.exists && !status.is_empty()) {
      const auto& instance = request_->instance_id;
      const std::int32_t size_max = shard.settings.consumers.size_max;
      if (status.live->members().size() == static_cast<std::size_t>(size_max) &&
          (!instance || status.live->static_member(*instance) == nullptr)) {
        return std::unexpected(group_is_full(size_max));
      }
      if (auto error = upgrade(*turn_, *caller_)) return std::unexpected(std::move(*error));
      return {};
    }
    if (status.exists) delete_group(shard, turn_->step(), turn_->id());
    GroupEpoch first;
    first.epoch = kFirstGroupEpoch;
    turn_->write({}, to_stored(std::move(first)));
    return {};
  }

  void take_static_place() {
    const ConsumerGroup& group = turn_->group();
    const std::string* holder = group.static_member(request_->instance_id.value_or(""));
    if (holder == nullptr) return;
    if (*holder == member_id_ && group.find(member_id_)->current().epoch != kAwayEpoch) return;
    turn_->replace_member(std::string(*holder), member_id_);
  }

  BeatResponse advance(Stored<Subscription> next, FreshMatch match, const std::string& regex) {
    const ConsumerMember* member = turn_->group().find(member_id_);
    const Stored<CurrentAssignment> before = member == nullptr ? nullptr : member->stored_current;
    if (member != nullptr && member->classic() != nullptr) turn_->live().members.erase(member_id_);
    const bool changed = turn_->subscribe(member_id_, std::move(next), std::move(match));
    if (matched_) {
      turn_->live().matchings[regex] = {
          .names_version = match_is_current() ? turn_->shard().names_version : 0,
          .at = turn_->step().moment.now};
    }
    turn_->assign_if_due(*caller_);
    turn_->reconcile(member_id_, owned_, changed);
    turn_->restart_session(member_id_);

    const ConsumerGroup& group = turn_->group();
    const CurrentAssignment& current = group.find(member_id_)->current();
    BeatResponse response;
    response.member_id = member_id_;
    response.member_epoch = current.epoch;
    response.heartbeat_interval_ms = turn_->times().heartbeat_interval;
    const bool unassigned = current.assigned.empty() && group.epoch() > group.target_epoch();
    if (current.state == MemberState::kUnreleased || unassigned) {
      response.heartbeat_interval_ms =
          std::max(response.heartbeat_interval_ms / kWaitingHaste, base::Milliseconds32(1));
    }
    if (note_assignment_due(before.get(), current)) {
      list_places(places_of(current.assigned), response.assignment.emplace().topic_partitions);
    }
    return response;
  }

  // Whether the response lists the assignment. It does until the member acknowledges it: a balancer
  // or an entry can deliver a heartbeat that its client has given up, and nobody reads the
  // response.
  bool note_assignment_due(const CurrentAssignment* before, const CurrentAssignment& current) {
    const bool changed =
        before != &current && (before == nullptr || before->assigned != current.assigned);
    bool& unacknowledged = turn_->live().members[member_id_].unacknowledged;
    if (owned_ != nullptr) {
      unacknowledged = !std::ranges::equal(*owned_, current.assigned, {}, {}, &Holding::place);
    } else if (changed) {
      unacknowledged = true;
    }
    // A client that says everything has lost a response, or fears so.
    const bool says_all = request_->rebalance_timeout_ms.count() != -1 && owned_ != nullptr &&
                          (request_->subscribed_topic_names || request_->subscribed_topic_regex);
    return changed || unacknowledged || says_all ||
           request_->member_epoch != (before == nullptr ? 0 : before->epoch);
  }

  OrGroupError<BeatResponse> leave() {
    const ConsumerMember* member = TRY(known_member());
    const std::string& id = request_->member_id;
    if (request_->member_epoch == kAwayEpoch) {
      // Its partitions wait for it until its session ends.
      CurrentAssignment away = member->current();
      away.epoch = kAwayEpoch;
      away.revoking.clear();
      for (Holding& holding : away.assigned) holding.since_epoch = 0;
      turn_->write(id, to_stored(std::move(away)));
      turn_->live().members[id].revocation = base::kNever;
    } else {
      turn_->remove_members({id}, "member " + id + " left");
    }
    BeatResponse response;
    response.member_id = id;
    response.member_epoch = request_->member_epoch;
    return response;
  }

  ConsumerStep* turn_;
  const Caller* caller_;
  const BeatRequest* request_;
  RegexMatch* match_;
  Places places_;
  const Places* owned_ = nullptr;  // null when the request does not say
  std::string member_id_;
  bool matched_ = false;  // the member's regular expression, in this step
};

}  // namespace

void consumer_heartbeat(Shard& shard, Step& step, const Caller& caller,
                        const wire::ConsumerGroupHeartbeatRequest& request, RegexMatch& match) {
  constexpr std::size_t kMessageBytesMax = 2'000;  // it quotes the client's ids
  ConsumerStep turn(shard, step, request.group_id);
  auto response = Beat(turn, caller, request, match).run();
  if (response) return turn.respond(caller.token, std::move(*response));
  BeatResponse refused;
  refused.error_code = response.error().code;
  refused.error_message = response.error().message.substr(0, kMessageBytesMax);
  turn.respond(caller.token, std::move(refused));
}

}  // namespace moldau::coord
