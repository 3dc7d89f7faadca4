// The rounds of a link's manager: what it plans, carries out and notes.
#include "linker/link_manager.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "linker/epoch_ends.h"
#include "linker/surveyor.h"
#include "linker/table_proof.h"
#include "links/description.h"
#include "links/epoch_plan.h"
#include "links/former_table.h"
#include "links/link_keys.h"
#include "links/settings_plan.h"
#include "wire/link_commands.h"

namespace moldau::linker {
namespace {

constexpr base::Duration kRoundPeriod = std::chrono::seconds(1);
constexpr base::Duration kBusyRoundPeriod = std::chrono::milliseconds(50);
constexpr base::Duration kRoundPeriodMax = std::chrono::seconds(30);
// Both sides look at all partitions for each round, so a large source is asked less often.
constexpr base::Duration kPeriodPerPartition = std::chrono::microseconds(200);
// Nobody can write while a switchover waits for the next round.
constexpr base::Duration kDrainingPeriodPerPartition = std::chrono::microseconds(20);
constexpr std::uint32_t kManagerLinesMax = 50;
// In a round: a mirror's new partitions, then its source's settings, then each of those by itself.
constexpr int kChangeAttemptsMax = 40;

bool is_derived(const links::TopicState& state) {
  return !state.conflicts_of.empty() || state.tail_of;
}

bool has_promoted(const metadata::Image& image, const links::LinkSpec& link,
                  const base::TopicName& name) {
  const auto local = links::LocalTopic::find(image, name.view());
  return !link.merges() && local && local->state() == config::LinkState::kOpen &&
         local->link() == link.name;
}

}  // namespace

LinkManager::LinkManager(LocalCluster& local_cluster, MergeMemories& memories, links::LinkSpec link)
    : local_cluster_(&local_cluster),
      memories_(&memories),
      loop_(&local_cluster.loop()),
      link_(std::move(link)),
      caller_(local_cluster.caller(link_)),
      log_(*loop_, "link", kManagerLinesMax),
      scope_(*loop_) {
  scope_.spawn(run());
}

bool LinkManager::serves(const links::LinkSpec& link) const {
  return link.name == link_.name && link.connection() == link_.connection() &&
         local_cluster_->caller(link).region == caller_.region;
}

void LinkManager::hurry() {
  hurried_ = true;
  pause_.notify_all();
}

bool LinkManager::check(base::Instant since, const std::set<base::TopicId>& topics) {
  if (!check_began_ || *check_began_ < since || (!checking_ && copier_.awaits_check(topics))) {
    check_wanted_ = true;
    hurry();
  }
  return check_wanted_ || checking_;
}

std::optional<links::LinkNote> LinkManager::note() const {
  std::optional<links::LinkNote> told = note_;
  if (!told) return told;
  cuts_.add_to_note(*told);
  for (links::TopicNote& topic : told->topics) {
    copier_.add_to_note(topic, loop_->now());
    carrier_.add_to_note(topic);
    if (lacks_oldest_.contains(topic.name)) topic.lacks_oldest = lacks_oldest_.at(topic.name);
    const auto heard = ends_.find(topic.name);
    if (heard == ends_.end()) continue;
    topic.source_ends = heard->second.ends;
    topic.source_ends_age_ms =
        std::chrono::duration_cast<base::Milliseconds64>(loop_->now() - heard->second.at).count();
  }
  return told;
}

rt::Task<> LinkManager::stop() {
  scope_.stop();
  if (source_ != nullptr) co_await source_->close();
  co_await cuts_.stop();
  co_await scope_.join();
}

rt::Task<> LinkManager::run() {
  while (!scope_.stop_requested()) {
    hurried_ = false;
    checking_ = std::exchange(check_wanted_, false);
    if (checking_) check_began_ = loop_->now();
    Round round{.image = local_cluster_->broker().image(), .began = loop_->now()};
    std::optional<links::LinkSpec> now = links::find_link(*round.image, link_.name);
    if (now && serves(*now)) {
      link_ = std::move(*now);
      std::string problem = co_await take_round(&round);
      take_fetched_ends(round);
      if (!scope_.stop_requested()) keep_notes(round, std::move(problem));
    }
    checking_ = false;
    if (!scope_.stop_requested()) co_await copier_.renew(link_);
    if (hurried_) continue;
    const auto of_size = (round.draining ? kDrainingPeriodPerPartition : kPeriodPerPartition) *
                         static_cast<std::int64_t>(round.source_partitions);
    const base::Duration period = round.changed || round.draining ? kBusyRoundPeriod : kRoundPeriod;
    co_await pause_.wait(
        loop_->now() + std::clamp<base::Duration>(of_size, period, kRoundPeriodMax),
        scope_.token());
  }
}

rt::Task<std::string> LinkManager::take_round(Round* round) {
  if (source_ == nullptr) {
    auto options =
        co_await source_options(loop_, &local_cluster_->broker().config(), link_, caller_);
    if (!options) co_return options.error();
    if (scope_.stop_requested()) co_return "";
    source_ = std::make_unique<client::Cluster>(*loop_, std::move(*options));
    if (!local_cluster_->broker().config().access.link_key_file.empty() &&
        links::has_credentials(link_) && links::key_id_of(link_).empty()) {
      log_.write(base::LogLevel::kWarn,
                 "the credentials of link {link} are stored without encryption; run: moldau link "
                 "encrypt {}",
                 {link_.name, link_.name});
    }
  }
  if (link_.paused()) announced_.clear();
  co_await left_out_.update(loop_, round->image.get());
  std::string problem = co_await find_topics(round);
  leave_out(*round);
  if (problem.empty() && !link_.paused()) problem = co_await learn_settings(round);
  if (problem.empty() && !link_.paused()) {
    if (link_.merges()) refuse_unfit_merges(*round);
    problem = co_await visit(round);
  }
  if (problem.empty()) co_await learn_ends(round);
  if (!problem.empty() || link_.paused() || scope_.stop_requested()) {
    round->plans.clear();
    round->draining = false;
    if (checking_ && !problem.empty()) check_began_.reset();
    co_return problem;
  }
  if (!link_.merges()) co_await learn_fork_points(round);
  round->reports = co_await local_cluster_->gather({});
  if (round->draining || checking_) co_await learn_starts(round);
  plan(*round);
  co_await prove_tables(round);
  co_await access_.copy(source_.get(), link_, &round->plans, &left_out_.get());
  problem = co_await copy_groups(round);
  if (!link_.merges()) co_await follow_cuts(round);
  for (int attempt = 0; attempt < kChangeAttemptsMax; ++attempt) {
    if (!co_await carry_out(round)) break;
  }
  co_await look_for_late_records(round);
  co_return problem;
}

// A fork knows its first batch by the leader epoch, which its mirror does not keep.
rt::Task<> LinkManager::learn_fork_points(Round* round) {
  for (links::SourceTopic& topic : round->topics) {
    if (!topic.linked.contains(links::kForkEpochKey) || !topic.state.history.forked_at.empty() ||
        round->plans.contains(topic.name)) {
      continue;
    }
    const auto local = links::LocalTopic::find(*round->image, topic.name.view());
    if (local && (!local->has_source(topic.id) || !local->stored().history.forked_at.empty()))
      continue;
    topic.state.history.forked_at = co_await ask_fork_point(source_.get(), &topic);
  }
}

rt::Task<> LinkManager::prove_tables(Round* round) {
  std::vector<std::pair<const links::SourceTopic*, links::LocalTopic>> failing_back;
  wire::ReportLinksRequest asked{.with_written = true};
  for (const links::SourceTopic& topic : round->topics) {
    const auto planned = round->plans.find(topic.name);
    if (planned == round->plans.end() || planned->second.state != wire::link_word::kFailingBack) {
      continue;
    }
    const auto local = links::LocalTopic::find(*round->image, topic.name.view());
    if (!local || planned->second.changes.empty()) continue;
    failing_back.emplace_back(&topic, *local);
    asked.topics.push_back(local->id());
  }
  if (failing_back.empty()) co_return;
  const links::Reports reports = co_await local_cluster_->gather(std::move(asked));
  for (const auto& [topic, local] : failing_back) {
    links::Plan& planned = round->plans[topic->name];
    // Only its leaders can tell that a topic was never compacted. It waits for them fenced.
    if (local_cluster_->is_compacted(local) || reports.all_of(local).empty() ||
        links::has_compacted_tail(local, reports, planned)) {
      co_await prove_table(local_cluster_, source_.get(), topic, local, &reports, &planned,
                           &table_scans_);
    }
  }
}

rt::Task<> LinkManager::follow_cuts(Round* round) {
  links::CutScope topics = links::CutScope::of(*round->image, link_, round->topics, round->plans);
  topics.listed = round->began;
  // Each round plans anew a mirror that this cluster refuses to create. No cut may wait for it.
  for (std::size_t i = 0; note_ && i < note_->topics.size(); ++i) {
    const links::TopicNote& last = note_->topics[i];
    const auto cut = topics.beginning.find(last.name.view());
    if (last.state != wire::link_word::kRefused || cut == topics.beginning.end() ||
        cut->second.kind != links::CutKind::kEmpty) {
      continue;
    }
    topics.wanted.erase(cut->second.id);
    topics.skipped.push_back(cut->second.id);
  }
  co_await cuts_.follow(source_.get(), link_, std::move(topics), &round->reports);
}

void LinkManager::leave_out(Round& round) const {
  std::erase_if(round.topics, [&](const links::SourceTopic& topic) {
    return left_out_.get().contains({link_.name, topic.name.value()});
  });
  for (const auto& [link, name] : left_out_.get()) {
    const auto local = links::LocalTopic::find(*round.image, name);
    if (link != link_.name || !local) continue;
    if (std::optional<links::Plan> planned = links::plan_left_out(link_, *local)) {
      round.plans[local->topic().name] = std::move(*planned);
    }
  }
}

void LinkManager::plan(Round& round) {
  links::Situation& situation = round.situation;
  situation = local_cluster_->situation(*round.image, round.reports);
  situation.defaults = broker::mirrored_defaults(local_cluster_->broker().shard(0), *round.image);
  std::erase_if(table_scans_,
                [&](const auto& one) { return round.image->topic(one.first) == nullptr; });
  situation.left_out = &left_out_.get();
  for (links::SourceTopic& topic : round.topics) {
    topic.cluster_id = source_->cluster_id();
    const auto local = links::LocalTopic::find(*round.image, topic.name.view());
    const bool passes =
        link_.merges()
            ? is_derived(topic.state) || (local && is_derived(local->stored()))
            : links::passes_side_topic(link_.get(wire::link_setting::kTopics), topic.name.view()) &&
                  (!local || local->link() != link_.name);
    if (passes) {
      round.plans.erase(topic.name);
    } else if (round.plans.contains(topic.name)) {
      continue;
    } else if (!link_.merges()) {
      round.plans[topic.name] = links::plan_mirror(situation, link_, topic);
      if (local && config::is_copying(local->state())) {
        carrier_.note_retention(topic.name,
                                links::setting_remarks(situation, link_, *local, topic));
      }
    } else if (local) {
      round.plans[topic.name] =
          links::plan_merge(situation, link_, topic, (*memories_)[local->id()]);
    }
  }
}

rt::Task<bool> LinkManager::carry_out(Round* round) {
  if (scope_.stop_requested()) co_return false;
  // The controller takes one change of a topic at a time.
  for (auto& [name, instead] : round->refused) {
    if (instead.empty()) continue;
    round->plans[name].changes.push_back(std::move(instead.front()));
    instead.erase(instead.begin());
  }
  std::vector<links::Change> changes;
  std::vector<base::TopicName> owners;
  for (auto& [name, planned] : round->plans) {
    for (links::Change& change : std::exchange(planned.changes, {})) {
      changes.push_back(std::move(change));
      owners.push_back(name);
    }
  }
  const std::vector<LocalCluster::Result> results = co_await local_cluster_->store(changes);
  for (std::size_t i = 0; i < results.size(); ++i) {
    if (results[i].error_code == wire::ErrorCode::kNone) {
      round->changed = round->changed || round->plans[owners[i]].state != wire::link_word::kMerging;
    } else if (!is_transient(results[i])) {
      take_refusal(*round, owners[i], changes[i], results[i].error_message);
    }
  }
  co_return !results.empty();
}

void LinkManager::take_refusal(Round& round, const base::TopicName& name,
                               const links::Change& refused, const std::string& why) const {
  links::Plan& planned = round.plans[name];
  const std::string problem = "This cluster refuses it: " + why;
  if (!planned.problem.contains(links::kKeepsAllRecords)) planned.problem = problem;
  if (planned.state == wire::link_word::kStarting) planned.state = wire::link_word::kRefused;
  const auto mirror = links::LocalTopic::find(*round.image, refused.name);
  const auto source = std::ranges::find(round.topics, name, &links::SourceTopic::name);
  if (link_.merges() || !mirror || source == round.topics.end()) return;
  if (links::leaves_old_policy(*mirror, refused)) {
    planned.problem = std::string(links::kKeepsAllRecords) + " " + problem;
  }
  const auto fallback = links::plan_fallback(round.situation, link_, *mirror, *source, refused);
  std::vector<links::Change>& instead = round.refused[name];
  instead.insert(instead.begin(), fallback.begin(), fallback.end());
  if (auto epochs = links::epochs_alone(refused))
    instead.insert(instead.begin(), std::move(*epochs));
}

void LinkManager::keep_notes(const Round& round, std::string problem) {
  links::LinkNote before = std::move(note_).value_or(links::LinkNote());
  links::LinkNote note;
  note.link = link_.name;
  note.link_id = link_.get(links::kLinkIdSetting);
  note.source_cluster_id = source_ == nullptr ? "" : source_->cluster_id();
  note.access = access_.notes();
  note.problem = std::move(problem);
  if (!note.problem.empty() && before.problem.empty()) {
    log_.write(base::LogLevel::kWarn, "link {link} tries again: {error}",
               {link_.name, note.problem});
  }
  std::map<base::TopicName, std::string> states;
  for (const links::TopicNote& topic : before.topics) states[topic.name] = topic.state;
  for (const auto& [name, planned] : round.plans) {
    links::TopicNote& topic = note.topics.emplace_back();
    topic.name = name;
    topic.state = planned.state;
    topic.problem = planned.problem;
    // The link goes on with such a mirror, which counts as halted all the same.
    const auto local = links::LocalTopic::find(*round.image, name.view());
    if (local && planned.state == wire::link_word::kMirroring)
      links::report_if_stale(topic, *local);
    // A broker refuses a switchover by this field.
    if (round.refused.contains(name)) topic.groups_problem = planned.problem;
    // A description takes any other note of a promoted topic for one from before the promotion.
    if (planned.state == wire::link_word::kRefused && has_promoted(*round.image, link_, name)) {
      topic.state = wire::link_word::kPromoted;
    }
    // A mirror that was promoted during the round would see a circle in its source's failing back.
    if (planned.state == wire::link_word::kStopped &&
        has_promoted(*local_cluster_->broker().image(), link_, name) &&
        !has_promoted(*round.image, link_, name)) {
      topic.state = wire::link_word::kStarting;
      topic.problem.clear();
      continue;
    }
    if (states[name] == topic.state || planned.state == wire::link_word::kStarting) continue;
    log_.write(topic.problem.empty() ? base::LogLevel::kInfo : base::LogLevel::kWarn,
               "link {link}: topic {topic} is {state}. {error}",
               {link_.name, name, topic.state, topic.problem});
  }
  // A round that has not come as far as the topics leaves what was known of them.
  if (round.plans.empty() && (!note.problem.empty() || link_.paused())) {
    note.topics = std::move(before.topics);
    for (const auto& [name, heard] : ends_) {
      if (!states.contains(name)) note.topics.emplace_back().name = name;
    }
  } else {
    note_sources(round, note);
    std::erase_if(ends_, [&](const auto& heard) { return !round.plans.contains(heard.first); });
  }
  note_ = std::move(note);
}

}  // namespace moldau::linker
