// One task asks for cuts, and another waits for the mirrors to reach them.
#include "linker/cut_keeper.h"

#include <algorithm>
#include <chrono>

#include "links/trim_plan.h"
#include "rt/sleep.h"
#include "wire/link_commands.h"
#include "wire/take_cut_request.h"
#include "wire/take_cut_response.h"

namespace moldau::linker {
namespace {

constexpr base::Duration kCutPeriod = std::chrono::milliseconds(800);
constexpr base::Duration kCutPeriodMax = std::chrono::seconds(30);
// Links that began together would always ask together, and the source would refuse the same ones.
constexpr std::uint64_t kCutSpreadMs = 50;
// Both sides look at all partitions for a cut.
constexpr base::Duration kCutPeriodPerPartition = std::chrono::microseconds(200);
constexpr base::Duration kCutRenewalPeriod = std::chrono::seconds(5);
constexpr base::Milliseconds64 kStoredTimeLagMax = std::chrono::minutes(1);
constexpr base::Duration kCutLookMin = std::chrono::milliseconds(25);
// A link's cuts add at most 64 KB a second to the metadata log.
constexpr base::Duration kCutPausePerByte = std::chrono::microseconds(16);

base::Duration cut_period_for(std::size_t partitions) {
  return std::clamp<base::Duration>(kCutPeriodPerPartition * static_cast<std::int64_t>(partitions),
                                    kCutPeriod, kCutPeriodMax);
}

bool is_finding_tails(const links::LocalTopic& topic) {
  return links::trim_stage(topic) == links::Trim::Stage::kFinding;
}

// The input of jobs ages only up to the stored time, which must go on while nothing commits.
bool is_time_outdated(const metadata::Image& image, const links::TopicCuts& cuts,
                      base::Timestamp good_until) {
  return std::ranges::any_of(cuts, [&](const auto& one) {
    if (!one.second.is_input || one.second.stays_at) return false;
    const auto topic = links::LocalTopic::find(image, one.first);
    const auto stored = topic ? links::cut_time_of(image, *topic) : std::nullopt;
    return stored && good_until - *stored > kStoredTimeLagMax.count();
  });
}

// For the topics whose readers see more once the cuts are the `next` ones.
std::vector<links::Change> pauses_for_holds(LocalCluster& local_cluster,
                                            const metadata::Image& image, std::string_view link,
                                            const links::TopicCuts& next,
                                            std::optional<base::Timestamp> good_until) {
  std::vector<links::Change> pauses;
  for (const auto& [name, cut] : links::cuts_in_ledger(image, link)) {
    const auto after = next.find(name);
    const bool shows = after == next.end() ? cut.has_commits
                                           : after->second.has_commits &&
                                                 after->second.partitions != cut.partitions;
    const metadata::Topic* found = image.topic(std::string_view(name));
    if (!shows || found == nullptr) continue;
    const links::LocalTopic topic(image, *found);
    const auto since =
        cut.stays_at ? cut.stays_at : std::max(links::cut_time_of(image, topic), good_until);
    if (!since || !links::is_cut_of(cut, topic)) continue;
    const auto retention = local_cluster.broker().publisher().topic_config(*found)->retention_time;
    auto pause = links::make_up_for_hold(topic, retention, *since, local_cluster.loop().wall_now());
    if (pause) pauses.push_back(std::move(*pause));
  }
  return pauses;
}

}  // namespace

rt::Task<> CutKeeper::follow(client::Cluster* source, links::LinkSpec link, links::CutScope topics,
                             const links::Reports* reports) {
  const auto channel = co_await source->any_channel();
  const auto turn = co_await turn_.lock();
  if (scope_.stop_requested()) co_return;
  if (channel && !topics.wanted.empty()) {
    source_knows_cuts_ = (*channel)->common_version(wire::ApiKey::kTakeCut, 0, 0).has_value();
  }
  if (link.settings != link_.settings) stamp_ = 0;
  link_ = std::move(link);
  topics_ = std::move(topics);
  look_at_mirrors(*reports);
  look_at_awaited(*reports);
  if (!topics_.beginning.empty()) co_await store_reached(topics_.beginning);
  news_.notify_all();
  if (scope_.stop_requested() || std::exchange(started_, true)) co_return;
  scope_.spawn(keep_asking());
  scope_.spawn(keep_storing());
}

void CutKeeper::look_at_mirrors(const links::Reports& reports) {
  const broker::ImagePtr image = local_cluster_->broker().image();
  const auto before = std::exchange(mirrors_, {});
  partitions_ = 0;
  for (const auto& [id, name] : topics_.wanted) {
    const auto topic = links::LocalTopic::find(*image, name);
    const auto known = before.find(name);
    const bool copying = topic && config::is_copying(topic->state());
    if (copying) mirrors_[name] = {topic->id(), links::mirror_since(*topic)};
    if (known != before.end() && (!copying || known->second != mirrors_[name])) forget_pending();
    if (!copying) continue;
    if (known == before.end()) stamp_ = 0;
    partitions_ += topic->partitions();
    const std::optional<links::TopicCut> cut = links::cut_of(*image, *topic);
    if (!cut) continue;
    if (cut->kind != links::CutKind::kComplete) renew();
    // A replica that restarts takes all its records beyond the cut for commits.
    for (std::size_t i = 0; i < topic->partitions(); ++i) {
      const links::PartitionReport* report = reports.of(*topic, i);
      if (report == nullptr || report->high_watermark <= cut->at(i).end) continue;
      if (cut->has_commits || report->commits_end > base::Offset(0)) renew();
    }
  }
}

void CutKeeper::await_next() {
  awaited_from_ = loop_->now();
  awaited_.reset();
}

void CutKeeper::look_at_awaited(const links::Reports& reports) {
  const broker::ImagePtr image = local_cluster_->broker().image();
  awaited_obstacle_ = awaited_ ? awaited_->advance(local_cluster_->situation(*image, reports),
                                                   link_, topics_, reached_)
                               : "";
  // Only a newer cut shows that the source has lost what is awaited.
  if (!awaited_obstacle_.empty()) renew();
}

void CutKeeper::forget_pending() {
  pending_.clear();
  stamp_ = 0;
  ++forgettings_;
}

rt::Task<> CutKeeper::keep_asking() {
  while (!scope_.stop_requested()) {
    const base::Instant began = loop_->now();
    const auto link = links::find_link(*local_cluster_->broker().image(), link_.name);
    if (!link || link->paused() || mirrors_.empty() || !source_knows_cuts_) {
      source_problem_ = link && link->paused() ? "The link is paused." : "";
      co_await news_.wait(scope_.token());
      continue;
    }
    if (co_await ask()) news_.notify_all();
    const auto early = std::chrono::milliseconds(loop_->rng().below(kCutSpreadMs));
    co_await rt::sleep_until(*loop_, began + cut_period_for(partitions_) - early, scope_.token());
  }
}

rt::Task<bool> CutKeeper::ask() {
  if (source_ == nullptr) {
    auto options = co_await local_cluster_->options_for(link_);
    if (!options) source_problem_ = options.error();
    if (!options || scope_.stop_requested()) co_return false;
    source_ = std::make_unique<client::Cluster>(*loop_, std::move(*options));
  }
  const base::Instant began = loop_->now();
  if ((outdated_ && began >= renew_at_) || awaited_from_ > asked_) stamp_ = 0;
  wire::TakeCutRequest request;
  request.pattern = link_.get(wire::link_setting::kTopics);
  request.skipped = topics_.skipped;
  request.groups = link_.get(wire::link_setting::kGroups);
  request.known_stamp = stamp_;
  const base::Timestamp asked = loop_->wall_now();
  const std::uint64_t forgettings = forgettings_;
  const auto told = co_await source_->call_any<wire::TakeCutResponse>(std::move(request),
                                                                      source_->default_deadline());
  const auto turn = co_await turn_.lock();
  if (told) source_gives_cuts_ = told->error_code != wire::ErrorCode::kUnsupportedVersion;
  source_problem_.clear();
  if (!told || told->error_code != wire::ErrorCode::kNone) {
    source_problem_ =
        "The source takes no cut: " + (told ? told->error_message : told.error().message) + ".";
    co_return false;
  }
  if (forgettings != forgettings_) co_return false;
  const base::Timestamp time =
      asked - std::clamp<std::int64_t>(told->age_ms.count(), 0, asked.value());
  if (told->cut.empty()) {
    if (pending_.empty()) good_until_ = time;
    if (!pending_.empty()) pending_.back().time = time;
    co_return false;
  }
  const auto cut = wire::decoded<wire::Cut>(told->cut, 0);
  if (!cut) {
    source_problem_ = "The source's cut cannot be read.";
    co_return false;
  }
  stamp_ = cut->stamp;
  outdated_ = false;
  renew_at_ = loop_->now() + kCutRenewalPeriod;
  links::add_pending(pending_, links::SourceCut::of(*cut, time));
  pending_.back().asked = asked_ = began;
  pending_.back().came = loop_->now();
  co_return true;
}

rt::Task<> CutKeeper::keep_storing() {
  while (co_await rt::sleep_until(*loop_, store_at_, scope_.token())) {
    {
      const auto turn = co_await turn_.lock();
      co_await store_reached({});
    }
    base::Instant next = base::kNever;
    if (!pending_.empty()) {
      next = loop_->now() + std::clamp<base::Duration>(loop_->now() - pending_.front().came,
                                                       kCutLookMin, cut_period_for(partitions_));
    }
    if (!co_await news_.wait(next, scope_.token())) break;
  }
}

void CutKeeper::sweep(links::TopicCuts& cuts, const metadata::Image& image) const {
  links::sweep_cuts(cuts, image, link_, topics_);
  // Its first copy may be larger than the disks, so it cannot wait for a cut to go to the tier.
  std::erase_if(cuts, [&](const auto& one) {
    const metadata::Topic* topic = image.topic(std::string_view(one.first));
    return one.second.kind == links::CutKind::kEmpty && topic != nullptr &&
           local_cluster_->broker().publisher().topic_config(*topic)->remote_storage;
  });
}

rt::Task<> CutKeeper::store_reached(links::TopicCuts beginning) {
  links::Reports reports;
  if (!pending_.empty()) reports = co_await local_cluster_->gather({});
  const broker::ImagePtr image = local_cluster_->broker().image();
  // A failover has chosen the stored cut.
  if (std::ranges::any_of(links::topics_of_link(*image, link_.name), is_finding_tails)) co_return;
  const links::TopicCuts before = links::cuts_in_ledger(*image, link_.name);
  links::TopicCuts cuts = std::move(beginning);
  cuts.insert(before.begin(), before.end());
  sweep(cuts, *image);
  links::CutProgress progress;
  if (source_knows_cuts_ && source_gives_cuts_) {
    progress = links::advance_cuts(cuts, local_cluster_->situation(*image, reports), link_, topics_,
                                   pending_);
  } else {
    progress.obstacle = "The source gives no cuts: it is Apache Kafka, or has a broker that is.";
    cuts.clear();
    can_store_ = false;
    good_until_.reset();
    forget_pending();
  }
  obstacle_ = std::move(progress.obstacle);
  std::optional<base::Timestamp> time;
  if (progress.reached > 0) time = pending_[progress.reached - 1].time;
  const bool outdated = good_until_ && is_time_outdated(*image, cuts, *good_until_);
  const bool stored = (cuts == before && !outdated) ||
                      co_await store(image, &cuts, outdated && !time ? good_until_ : time);
  if (stored && time) {
    good_until_ = time;
    can_store_ = true;
    auto ends = links::AwaitedEnds::of(pending_[progress.reached - 1]);
    if (awaited_) awaited_->lower_to(ends);
    if (!awaited_ && awaited_from_ && ends.asked >= *awaited_from_) awaited_ = std::move(ends);
    look_at_awaited(reports);
    if (progress.keeps_last) --progress.reached;
    pending_.erase(pending_.begin(),
                   pending_.begin() + static_cast<std::ptrdiff_t>(progress.reached));
  }
  // Only a cut that is taken from now on has all that readers of such a mirror have seen.
  if (std::ranges::any_of(cuts, [&](const auto& one) {
        return one.second.kind == links::CutKind::kProvisional && time;
      })) {
    forget_pending();
  }
}

rt::Task<bool> CutKeeper::store(broker::ImagePtr image, const links::TopicCuts* cuts,
                                std::optional<base::Timestamp> time) {
  std::optional<links::Change> change = links::store_cuts(*image, link_, *cuts, time);
  const bool fits = change.has_value();
  if (!fits) {
    can_store_ = false;
    obstacle_ = "The cut takes more than " + std::to_string(links::kStoredCutBytesMax) +
                " bytes. Divide the topics among several links.";
    store_at_ = loop_->now() + kCutPeriodMax;
    change = links::store_cuts(*image, link_, {}, std::nullopt);
  }
  if (!change || scope_.stop_requested()) co_return false;
  if (auto pauses = pauses_for_holds(*local_cluster_, *image, link_.name, *cuts, good_until_);
      !pauses.empty()) {
    const std::vector<LocalCluster::Result> noted =
        co_await local_cluster_->store(std::move(pauses));
    for (const LocalCluster::Result& one : noted) {
      if (one.error_code == wire::ErrorCode::kNone) continue;
      obstacle_ = "A pause of retention cannot be stored here: " + one.error_message;
      co_return false;
    }
    if (scope_.stop_requested()) co_return false;
  }
  std::int64_t bytes = 0;
  for (const auto& one : change->settings) {
    bytes += std::ssize(one.name) + (one.value ? std::ssize(*one.value) : 0);
  }
  store_at_ = std::max(store_at_, loop_->now() + kCutPausePerByte * bytes);
  const std::vector<LocalCluster::Result> results =
      co_await local_cluster_->store(std::vector(1, *change));
  if (results.front().error_code == wire::ErrorCode::kNone) co_return fits;
  obstacle_ = "The cut cannot be stored here: " + results.front().error_message;
  co_return false;
}

void CutKeeper::add_to_note(links::LinkNote& note) const {
  if (good_until_) note.cut_age_ms = std::max<std::int64_t>(loop_->wall_now() - *good_until_, 0);
  note.cut_problem = obstacle_.empty() ? source_problem_ : obstacle_;
  if (note.cut_problem.empty()) note.cut_problem = awaited_obstacle_;
}

rt::Task<> CutKeeper::stop() {
  scope_.stop();
  if (source_ != nullptr) co_await source_->close();
  co_await scope_.join();
}

}  // namespace moldau::linker
