#include "apis/records/follower_fetch.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "apis/broker_services.h"
#include "base/reused_memory.h"
#include "replication/aligned_records.h"
#include "replication/hole_filler.h"
#include "replication/route.h"
#include "replication/topic_lookup.h"
#include "rt/call.h"
#include "rt/call_all.h"
#include "rt/scope.h"
#include "wire/replication_tags.h"
#include "wire/tag_content.h"
#include "wire/topic_entry.h"

namespace moldau::broker {
namespace {

bool may_replicate(const ApiContext& shard, const RequestContext& context) {
  return shard.authorizer().authorize(context, Operation::kClusterAction, ResourceType::kCluster,
                                      kClusterResource);
}

rt::Task<FollowerNews> read_for_follower(ReplicaManager* replicas, FollowerFetch asked) {
  co_return co_await replicas->follower_reads().fetch(std::move(asked));
}

rt::Task<> end_follower_wait(ReplicaManager* replicas, FollowerSessionKey session) {
  replicas->follower_reads().end_wait(session);
  co_return;
}

class FollowerFetchOperation {
 public:
  FollowerFetchOperation(ApiContext& shard, const RequestContext& context, FollowerSession& session)
      : shard_(&shard),
        context_(&context),
        session_(&session),
        image_(shard.image()),
        number_(++session.fetches),
        woken_(shard.loop()) {}

  void plan(const wire::FetchRequest& request, bool allowed) {
    for (const auto& topic : request.topics) {
      const FoundTopic found = find(topic.topic, topic.topic_id);
      for (const auto& asked : topic.partitions) {
        const wire::ErrorCode error =
            allowed ? add(found, asked) : wire::ErrorCode::kTopicAuthorizationFailed;
        if (error == wire::ErrorCode::kNone) continue;
        wire::FetchResponse::PartitionData data;
        data.partition_index = asked.partition;
        set_error(data, error);
        if (!allowed) data.aborted_transactions.emplace();
        partitions_of(topic.topic, topic.topic_id).push_back(std::move(data));
      }
    }
    for (const auto& topic : request.forgotten_topics_data) {
      const metadata::Topic* known = find(topic.topic, topic.topic_id).topic;
      for (const base::PartitionIndex index : topic.partitions) {
        const base::TopicIdPartition id{known == nullptr ? topic.topic_id : known->id, index};
        const std::size_t loop = loop_of(id, session_->loops.size());
        if (session_->loops[loop].has_slice || session_->loops[loop].fetch == number_) {
          make_due(loop).forgotten.push_back(id);
        }
      }
    }
    const bool waits = response_.responses.empty() && request.min_bytes > 0;
    wait_ = waits ? request.max_wait_ms : base::Milliseconds32(0);
    deadline_ = shard_->loop().now() + wait_;
    const std::int32_t bytes_max = shard_->broker().config().fetch.bytes_max;
    bytes_max_ = static_cast<std::size_t>(std::clamp(request.max_bytes, 0, bytes_max));
    if (shard_->limits().in_container) bytes_max_ = std::min(bytes_max_, share_of_session());
    broker_epoch_ = request.replica_state.replica_epoch;
  }

  rt::Task<> run() {
    for (const Part& part : parts_) {
      if (!session_->loops[part.loop].has_slice) ++session_->slices;
    }
    for (const std::size_t loop : session_->due) make_due(loop);
    session_->due.clear();
    if (session_->slices == 0) co_return;
    co_await (session_->slices == 1 ? wait_on_only_loop() : wait_for_any_loop());
    for (Part& part : parts_) take_news(part);
    align_records(response_, context_->api_version, placed_);
  }

  [[nodiscard]] bool session_lost() const { return session_lost_; }
  [[nodiscard]] base::Duration waited() const { return waited_; }
  [[nodiscard]] wire::FetchResponse& response() { return response_; }

 private:
  // What the fetch has to do with one loop.
  struct Part {
    std::size_t loop = 0;
    bool is_due = false;
    FollowerFetch asked;  // Between visits it keeps the news.
  };

  FollowerFetch& make_due(std::size_t loop) {
    FollowerSession::Loop& known = session_->loops[loop];
    if (std::exchange(known.fetch, number_) != number_) {
      known.part = parts_.size();
      parts_.emplace_back().loop = loop;
    }
    parts_[known.part].is_due = true;
    return parts_[known.part].asked;
  }

  // Waiting there saves two posts between an append and the response.
  rt::Task<> wait_on_only_loop() {
    ASSERT(parts_.size() == 1);
    const std::size_t loop = parts_.front().loop;
    rt::Scope scope(shard_->loop());
    scope.spawn(wait_on(&parts_.front()));
    // A follower sends another request when it has a new partition to fetch.
    if (!co_await woken_.wait(context_->next_request)) {
      ApiContext& there = shard_->broker().shard(loop);
      scope.spawn(end_on(&there));
    }
    co_await scope.join();
  }

  rt::Task<> wait_on(Part* part) {
    ApiContext& there = shard_->broker().shard(part->loop);
    part->asked.waits_here = true;
    part->asked.news =
        co_await rt::call(shard_->loop(), there.loop(),
                          read_for_follower(&there.replicas(), begin_visit(*part, bytes_max_)));
    woken_.notify_all();
  }

  rt::Task<> end_on(ApiContext* there) {
    co_await rt::call(shard_->loop(), there->loop(),
                      end_follower_wait(&there->replicas(), session_->key));
  }

  rt::Task<> wait_for_any_loop() {
    rt::Loop& loop = shard_->loop();
    for (;;) {
      const base::Instant now = loop.now();
      const bool is_last = now >= deadline_ || context_->next_request.stop_requested();
      take_changes(now);
      if (co_await visit_due() || is_last) co_return;
      const base::Instant since = loop.now();
      co_await session_->bell->wait(&loop, &woken_, deadline_, context_->next_request);
      waited_ += loop.now() - since;
    }
  }

  // Nearly each commit leaves a note of its high watermark. Most notes are read by a visit that has
  // another cause; the rest wait as long as an idle fetch would let them.
  void take_changes(base::Instant now) {
    for (const SliceChange& change : session_->bell->take()) {
      session_->loops[change.loop].is_noted = true;
      if (change.urgent) make_due(change.loop);
    }
    if (now < deadline_ && now < session_->notes_read_at + wait_) return;
    session_->notes_read_at = now;
    for (std::size_t loop = 0; loop < session_->loops.size(); ++loop) {
      if (session_->loops[loop].is_noted) make_due(loop);
    }
  }

  // True when the follower has to get its response. Records end the wait, so only the loops of the
  // last call divide its bytes.
  rt::Task<bool> visit_due() {
    const auto loops = static_cast<std::size_t>(std::ranges::count(parts_, true, &Part::is_due));
    if (loops == 0) co_return false;
    rt::CallAll<FollowerNews> calls(shard_->loop());
    for (Part& part : parts_) {
      if (!part.is_due) continue;
      ApiContext& there = shard_->broker().shard(part.loop);
      calls.add(there.loop(),
                read_for_follower(&there.replicas(), begin_visit(part, bytes_max_ / loops)));
    }
    std::vector<FollowerNews> results = co_await calls;
    auto news = results.begin();
    bool ends = false;
    for (Part& part : parts_) {
      if (!std::exchange(part.is_due, false)) continue;
      ends = ends || news->ends_wait || news->session_lost;
      deadline_ = std::min(deadline_, news->deadline);
      part.asked.news = std::move(*news++);
    }
    co_return ends;
  }

  [[nodiscard]] FollowerFetch begin_visit(Part& part, std::size_t bytes_max) {
    FollowerSession::Loop& known = session_->loops[part.loop];
    FollowerFetch asked = std::exchange(part.asked, {});
    asked.session = session_->key;
    asked.number = number_;
    if (!std::exchange(known.has_slice, true)) asked.bell = session_->bell;
    asked.last = session_->id == 0;
    asked.follower = session_->follower;
    asked.broker_epoch = broker_epoch_;
    asked.deadline = deadline_;
    asked.bytes_max = bytes_max;
    known.is_noted = false;
    return asked;
  }

  // Followers never wait for room, and may have more memory than their leader. So their sessions
  // divide what one request may take.
  [[nodiscard]] std::size_t share_of_session() const {
    // Followers that restart leave sessions behind.
    constexpr std::size_t kLiveSessionsOfBroker = 4;
    const std::size_t here =
        std::min<std::size_t>(shard_->replicas().follower_sessions().size(),
                              kLiveSessionsOfBroker * image_->brokers().size());
    const std::size_t of_loop = shard_->limits().served_bytes_max / session_->loops.size();
    // A session that a follower's loops share has that follower's part of each loop that it reads.
    const std::size_t brokers = std::max<std::size_t>(image_->brokers().size(), 1);
    return std::max({of_loop / std::max<std::size_t>(here, 1), of_loop / brokers * session_->slices,
                     AnswerBudget::kBatchBytesUsual});
  }

  [[nodiscard]] FoundTopic find(const base::TopicName& name, const base::TopicId& id) const {
    return find_topic(*image_, name, id, context_->api_version >= kFetchTopicIdVersion);
  }

  wire::ErrorCode add(const FoundTopic& found, const wire::FetchRequest::FetchPartition& asked) {
    if (found.topic == nullptr) return found.error;
    if (found.topic->partitions.find(asked.partition) == nullptr) {
      return wire::ErrorCode::kUnknownTopicOrPartition;
    }
    const base::TopicIdPartition id{found.topic->id, asked.partition};
    FollowerFetch& fetch = make_due(loop_of(id, session_->loops.size()));
    fetch.changed.push_back({.id = id,
                             .current_leader_epoch = asked.current_leader_epoch,
                             .fetch_offset = asked.fetch_offset,
                             .last_fetched_epoch = asked.last_fetched_epoch,
                             .log_start_offset = asked.log_start_offset,
                             .bytes_max = asked.partition_max_bytes});
    const wire::UnknownTags& tags = asked.unknown_tags;
    if (tags.empty()) return wire::ErrorCode::kNone;
    FollowerTarget& target = fetch.changed.back();
    target.incomplete = wire::has_tag(tags, wire::kIncompleteTag);
    target.lacks_space = wire::has_tag(tags, wire::kNoSpaceTag);
    target.block_place = block_place_in(tags);
    if (auto claim = replica::claim_in(tags)) fetch.claims.emplace(id, std::move(*claim));
    return wire::ErrorCode::kNone;
  }

  // Of the response's last topic, which becomes this one.
  std::vector<wire::FetchResponse::PartitionData>& partitions_of(const base::TopicName& name,
                                                                 const base::TopicId& id) {
    auto& topics = response_.responses;
    return wire::entry_of_topic(topics, name, id).partitions;
  }

  void add_by_id(FollowerNews::Item& item, std::size_t items) {
    const bool is_first = response_.responses.empty();
    auto& partitions = partitions_of({}, item.topic_id);
    if (is_first) partitions.reserve(items);  // Most responses have one topic.
    const auto& records = item.data.records;
    if (item.block_place && records && records->size() >= kPlacedRecordBytesMin) {
      placed_.push_back({.topic = response_.responses.size() - 1,
                         .partition = partitions.size(),
                         .place = *item.block_place});
    }
    partitions.push_back(std::move(item.data));
  }

  void take_news(Part& part) {
    FollowerNews& news = part.asked.news;
    if (news.wants_next) session_->due.push_back(part.loop);
    session_lost_ = session_lost_ || news.session_lost;
    waited_ = std::max(waited_, news.waited);
    for (FollowerNews::Item& item : news.items) {
      if (context_->api_version >= kFetchTopicIdVersion) {
        add_by_id(item, news.items.size());
      } else if (const metadata::Topic* topic = image_->topic(item.topic_id)) {
        item.data.unknown_tags.clear();  // Most of these versions cannot carry tagged fields.
        partitions_of(topic->name, {}).push_back(std::move(item.data));
      }
    }
  }

  ApiContext* shard_;
  const RequestContext* context_;
  FollowerSession* session_;
  ImagePtr image_;
  std::uint64_t number_;  // of the fetch in its session
  base::ReusedVector<Part> parts_;
  rt::Signal woken_;
  base::Duration wait_{0};
  base::Instant deadline_;
  std::size_t bytes_max_ = 0;
  base::BrokerEpoch broker_epoch_{-1};
  bool session_lost_ = false;
  base::Duration waited_{0};
  wire::FetchResponse response_;
  base::ReusedVector<PlacedRecords> placed_;
};

}  // namespace

bool is_from_broker(const ApiContext& shard, const RequestContext& context,
                    const wire::FetchRequest& request) {
  return shard.image()->broker(follower_of(request)) != nullptr &&
         shard.authorizer().allows(context, Operation::kClusterAction, ResourceType::kCluster,
                                   kClusterResource);
}

rt::Task<wire::FetchResponse> handle_follower_fetch(ApiContext* shard,
                                                    const RequestContext* context,
                                                    wire::FetchRequest request,
                                                    base::Duration* waited) {
  FollowerSessions& sessions = shard->replicas().follower_sessions();
  wire::FetchResponse response;
  if (const auto hole = hole_request_in(request.unknown_tags)) {
    HoleResponse found;
    if (may_replicate(*shard, *context)) {
      BrokerServices& broker = shard->broker();
      ApiContext& owner = broker.shard(loop_of(hole->partition, broker.shard_count()));
      found =
          co_await rt::call(shard->loop(), owner.loop(), read_for_hole(&owner.replicas(), *hole));
    }
    response.unknown_tags.push_back(hole_tag(found));
    co_return response;
  }
  if (is_from_broker(*shard, *context, request)) {
    const bool probing = wire::has_tag(request.unknown_tags, wire::kFollowerProbeTag);
    shard->replicas().note_fetch_contact(follower_of(request), probing);
    if (probing) {
      response.unknown_tags.push_back({.tag = wire::kFollowerProbeTag, .bytes = {}});
      co_return response;
    }
  }
  const bool allowed = may_replicate(*shard, *context);
  if (!allowed) {
    // Its sessions would evict those of followers, and shrink their responses.
    if (request.session_epoch > kInitialSessionEpoch) {
      response.error_code = wire::ErrorCode::kFetchSessionIdNotFound;
      co_return response;
    }
    request.session_id = 0;
    request.session_epoch = kFinalSessionEpoch;
  }
  const auto session = sessions.begin_fetch(request, follower_of(request), shard->loop().now());
  if (!session) {
    response.error_code = session.error();
    co_return response;
  }
  FollowerFetchOperation operation(*shard, *context, **session);
  operation.plan(request, allowed);
  co_await operation.run();
  sessions.end_fetch(**session, operation.session_lost(), shard->loop().now());
  *waited += operation.waited();
  if (operation.session_lost()) {
    response.error_code = wire::ErrorCode::kFetchSessionIdNotFound;
    co_return response;
  }
  operation.response().session_id = (*session)->id;
  co_return std::move(operation.response());
}

}  // namespace moldau::broker
