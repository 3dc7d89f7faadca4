// A producer's past is in the logs of the linked partitions, whose leaders are asked for it.
#include "linker/loop_promotions.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "apis/api_context.h"
#include "apis/transactions/transactions.h"
#include "coordinator/transaction_host.h"
#include "replication/topic_lookup.h"
#include "rt/call.h"

namespace moldau::linker {
namespace {

constexpr base::Duration kPastKept = std::chrono::milliseconds(500);
// Of one loop. Further producers are told to ask again.
constexpr int kLooksForPastsMax = 8;
constexpr int kSourceQuestionsMax = 64;
constexpr base::Duration kSilenceKept = std::chrono::seconds(1);

rt::Task<std::optional<txn::Past>> look_for_past(LocalCluster* local_cluster,
                                                 base::ProducerId producer) {
  const broker::ImagePtr image = local_cluster->broker().image();
  wire::ReportLinksRequest request;
  request.producer_id = producer;
  const links::Reports reports = co_await local_cluster->gather(std::move(request));
  co_return links::past_in(*image, reports);
}

// A look that was put off claims mirrors too, and is not complete.
bool has_written_moved_topic(const txn::Past& past) {
  return (past.complete && past.in_mirrors) || past.epoch != base::kNoProducerEpoch;
}

}  // namespace

LoopPromotions::LoopPromotions(broker::ApiContext& shard, LocalCluster& local_cluster)
    : shard_(&shard), local_cluster_(&local_cluster) {
  shard.transactions().set_promotions(*this);
}

bool LoopPromotions::awaits_writer(const txn::Partitions& partitions) {
  const broker::ImagePtr image = shard_->image();
  const base::Timestamp now = shard_->loop().wall_now();
  return std::ranges::any_of(partitions, [&](const base::TopicPartition& one) {
    return states_.of(*image, one.topic).is_moving(now);
  });
}

bool LoopPromotions::has_overtaken(const txn::Transaction& open) {
  const broker::ImagePtr image = shard_->image();
  const base::Timestamp now = shard_->loop().wall_now();
  return std::ranges::any_of(open.partitions, [&](const base::TopicPartition& one) {
    return states_.of(*image, one.topic).has_overtaken(open.started, now);
  });
}

rt::Task<std::optional<txn::Past>> LoopPromotions::past_of(base::ProducerId producer) {
  const broker::ImagePtr image = shard_->image();
  if (producer.value() < 0 || !states_.may_inherit_producers(*image)) co_return std::nullopt;
  rt::Loop& loop = shard_->loop();
  if (!pasts_settings_.same_as(image->configs()) || loop.now() >= pasts_until_) {
    pasts_.clear();
    announced_.clear();
    pasts_settings_ = image->configs();
    pasts_until_ = loop.now() + kPastKept;
  }
  if (const auto known = pasts_.find(producer); known != pasts_.end()) co_return known->second;
  if (looks_ >= kLooksForPastsMax) {
    co_return txn::Past{.complete = false, .mirrors = true, .in_mirrors = true};
  }
  ++looks_;
  const auto past =
      co_await rt::call(loop, local_cluster_->loop(), look_for_past(local_cluster_, producer));
  --looks_;
  if (pasts_settings_.same_as(image->configs())) pasts_[producer] = past;
  co_return past;
}

rt::Task<txn::AtSource> LoopPromotions::ask_source(TransactionQuestion question) {
  rt::Loop& loop = shard_->loop();
  if (questions_ >= kSourceQuestionsMax || loop.now() < silent_until_) {
    co_return txn::AtSource{.silent = true};
  }
  ++questions_;
  txn::AtSource told = co_await rt::call(
      loop, local_cluster_->loop(), ask_about_transaction(local_cluster_, std::move(question)));
  --questions_;
  if (told.silent) silent_until_ = loop.now() + kSilenceKept;
  co_return told;
}

rt::Task<std::optional<txn::Past>> LoopPromotions::arrive(txn::Producer producer,
                                                          const txn::Request* request) {
  std::optional<txn::Past> past = co_await past_of(producer.id);
  if (!past) co_return past;
  const auto* end = std::get_if<txn::End>(&request->body);
  const bool commits = end != nullptr && end->commit;
  if (commits) links::add_offsets(*past, *shard_->image(), producer);
  // A switchover waits for the open transaction. Afterwards an EndTxn needs its outcome or timeout.
  const bool asks =
      past->draining ? announced_.insert(producer.id).second : end != nullptr && !past->in_mirrors;
  if (past->link.empty() || !asks) co_return past;
  TransactionQuestion question{
      .link = past->link,
      .id = request->id,
      .departed = producer,
      .commits = commits,
      .copies_offsets = past->draining,
      .keeps_epoch = end != nullptr && end->version < txn::kEpochBumpVersion};
  past->source = co_await ask_source(std::move(question));
  // Only a commit waits for the source.
  if (!commits) past->source.silent = false;
  co_return past;
}

bool LoopPromotions::has_slept(const txn::Transaction& known) {
  // An open transaction has to end either way.
  if (known.state == txn::State::kOngoing) return false;
  const std::optional<links::RemoteWriterPeriod>& away = states_.time_away(*shard_->image());
  return away && known.last_used() < away->left;
}

rt::Task<bool> LoopPromotions::has_successor(base::TransactionalId id) {
  const std::optional<links::RemoteWriterPeriod> away = states_.time_away(*shard_->image());
  if (!away) co_return false;
  TransactionQuestion question{.link = away->link, .id = std::move(id)};
  const txn::AtSource told = co_await ask_source(std::move(question));
  if (!told.entry || told.entry->started < away->arrived) co_return false;
  // The source may use the same id for a job of its own topics.
  const std::optional<txn::Past> past = co_await past_of(told.entry->producer.id);
  co_return past.has_value() && has_written_moved_topic(*past);
}

rt::Task<> LoopPromotions::abort_abandoned(base::Milliseconds64 age) {
  const base::Timestamp before = shard_->loop().wall_now() - age.count();
  std::vector<std::pair<base::TransactionalId, txn::Transaction>> suspects;
  const auto look_at = [&](const base::TransactionalId& id, const txn::Transaction& one) {
    if (one.state != txn::State::kOngoing || one.started > before) return;
    const auto of_offsets = std::ranges::count_if(one.partitions, [](const auto& partition) {
      return partition.topic.view() == broker::kOffsetsTopic;
    });
    if (of_offsets == 0 || (of_offsets < std::ssize(one.partitions) && !has_overtaken(one))) return;
    suspects.emplace_back(id, one);
  };
  shard_->transactions().for_each([&](const txn::TransactionCoordinator& coordinator) {
    if (coordinator.open_count() > 0) coordinator.for_each(look_at);
  });
  for (const auto& [id, one] : suspects) {
    if (!has_overtaken(one)) {
      // A job of this cluster's own topics may send its offsets first, and then take its time.
      const std::optional<txn::Past> past = co_await past_of(one.producer.id);
      if (!past || !has_written_moved_topic(*past)) continue;
    }
    const auto place = broker::locate_transaction_coordinator(*shard_, id);
    if (!place) continue;
    const auto coordinator = shard_->transactions().coordinator(place->id);
    const txn::Transaction* now = coordinator ? (*coordinator)->find(id) : nullptr;
    if (now == nullptr || *now != one) continue;
    LOG_INFO(shard_->loop().log(), "link",
             "fencing the transactional id {}: its offsets hold up a linked topic", id.view());
    txn::Request fence{.id = id,
                       .body = txn::Init{.timeout = one.timeout, .current = one.producer}};
    // After a failure the next look tries again.
    static_cast<void>(co_await shard_->transactions().serve(place->id, std::move(fence)));
  }
}

}  // namespace moldau::linker
