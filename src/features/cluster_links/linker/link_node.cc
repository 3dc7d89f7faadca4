// Starts and ends a broker's tasks for links, and answers for them.
#include "linker/link_node.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "config/memory_budget.h"
#include "config/tier_settings.h"
#include "config/tls_settings.h"
#include "coordinator/group_host.h"
#include "linker/awaited_topics.h"
#include "linker/cut_failover.h"
#include "linker/surveyor.h"
#include "links/description.h"
#include "links/filling_plan.h"
#include "links/residency_plan.h"
#include "links/unreadable.h"
#include "objects/stores.h"
#include "rt/call.h"
#include "rt/sleep.h"

namespace moldau::linker {
namespace {

constexpr base::Duration kTransitionLook = std::chrono::milliseconds(50);
// After a step that failed.
constexpr base::Duration kTransitionRetry = std::chrono::seconds(1);
// A producer that is still here ends its transaction sooner.
constexpr base::Milliseconds64 kAbandonedAfter{3'000};
// A mirror that is filling is looked at after this part of the time that it has taken so far.
constexpr int kFillingLookShare = 10;
constexpr base::Duration kFillingLookMax = std::chrono::milliseconds(500);
// A consumer asks for its topic again and again.
constexpr std::uint32_t kAwaitedLinesMax = 1;
constexpr std::int64_t kCheckAgeMaxMs = 60'000;

std::vector<links::LocalTopic> topics_in_transition(const metadata::Image& image) {
  std::vector<links::LocalTopic> topics = links::linked_topics(image);
  std::erase_if(topics, [](const links::LocalTopic& topic) {
    return !links::is_in_transition(topic.state()) || !links::unreadable_problem(topic).empty();
  });
  return topics;
}

bool is_failing_back(const metadata::Image& image) {
  return std::ranges::any_of(links::linked_topics(image), [](const links::LocalTopic& topic) {
    return topic.state() == config::LinkState::kSaving ||
           topic.state() == config::LinkState::kRewinding;
  });
}

bool is_promoted_again(const metadata::Image& image) {
  return std::ranges::any_of(links::linked_topics(image), [](const links::LocalTopic& topic) {
    return (topic.state() == config::LinkState::kSealing ||
            topic.state() == config::LinkState::kClosing) &&
           topic.stored().mirror.since.has_value();
  });
}

bool has_work_for_links(const metadata::Image& image) {
  return !links::links_in(image).empty() || !topics_in_transition(image).empty() ||
         !links::filling_mirrors(image).empty() || !links::rules_to_inherit(image).empty();
}

std::string commands_in(const metadata::Image& image, const links::LinkSpec& link) {
  std::string text;
  for (const auto& [key, value] : link.settings) {
    if (!wire::link_setting::is_credential(key)) text += key + "=" + value + "\n";
  }
  for (const links::LocalTopic& topic : links::topics_of_link(image, link.name)) {
    text += " " + std::to_string(topic.step());
  }
  return text;
}

bool takes_anonymous(const config::Layers& layers, const config::Listener& listener) {
  if (listener.protocol != config::SecurityProtocol::kSsl) {
    return listener.protocol == config::SecurityProtocol::kPlaintext;
  }
  const auto wanted = config::listener_value(layers, listener, "ssl.client.auth");
  return !wanted || wanted->value != "required";
}

void add_store_copies(broker::BrokerServices& broker, const config::Layers& layers,
                      std::vector<wire::DescribeResidencyResponse::Topic>& topics) {
  const config::TierSettings tier = config::resolve_tier(layers);
  if (!tier.enabled) return;
  const broker::ImagePtr image = broker.image();
  for (auto& told : topics) {
    const metadata::Topic* topic = image->topic(told.name.view());
    const config::Values& own = image->configs(metadata::ResourceType::kTopic, told.name.view());
    if (topic == nullptr ||
        !config::is_tiered(told.name.view(), config::resolve_topic(layers, own), true)) {
      continue;
    }
    told.copies.push_back({.kind = "store",
                           .place = broker.object_stores().url(),
                           .region = tier.region,
                           .partitions = static_cast<std::int32_t>(topic->partitions.size()),
                           .allowed = config::Residency::of_topic(own).allows(tier.region)});
  }
}

// Groups move back before the truncation, so that a table stays whole while it waits for them. They
// do so again after it, since a member may have joined and read the tail in between.
std::optional<links::Offsets> boundary_for_groups(const links::LocalTopic& topic,
                                                  const links::Change& change) {
  const links::TopicState next = links::state_after(topic.settings(), change);
  for (const links::TopicState* state : {&topic.stored(), &next}) {
    if (const auto* rewinding = state->in<links::Rewinding>()) return rewinding->boundary;
  }
  return std::nullopt;
}

// Those whose step waits for groups, with the offsets at which their own history ends.
links::EndsByTopic rewound_by(const metadata::Image& image,
                              const std::vector<links::Change>& changes) {
  links::EndsByTopic ends;
  for (const links::Change& change : changes) {
    if (change.topic_id.is_zero()) continue;
    const links::LocalTopic topic(image, *image.topic(change.topic_id));
    std::optional<links::Offsets> boundary = boundary_for_groups(topic, change);
    if (!boundary) continue;
    boundary->resize(topic.partitions());
    ends[topic.topic().name] = std::move(*boundary);
  }
  return ends;
}

coord::CopiedTopic copied_topic(const config::Values& settings) {
  using enum config::LinkState;
  using enum coord::CopiedTopic::Takes;
  const config::TopicLink link = config::topic_link_of(settings);
  coord::CopiedTopic topic{.read_only = link.state != kOpen, .at_rest = link.state == kMirror};
  if (link.state == kSealing) topic.takes = kLastCopy;
  if (link.state == kClosing || (link.state == kOpen && link.step > 0)) topic.takes = kNoCopy;
  // Only a topic that has become a mirror again notes since when it is one.
  if (!settings.contains(config::kLinkSinceKey)) return topic;
  topic.returning = link.state == kDraining || link.state == kSealing || link.state == kClosing;
  topic.step = link.step;
  return topic;
}

}  // namespace

LinkNode::LinkNode(broker::BrokerServices& broker)
    : local_cluster_(broker, *this), scope_(broker.loop0()) {
  for (std::size_t i = 0; i < broker.shard_count(); ++i) {
    promotions_.push_back(std::make_unique<LoopPromotions>(broker.shard(i), local_cluster_));
    awaited_logs_.emplace_back(broker.shard(i).loop(), "link", kAwaitedLinesMax);
    broker.shard(i).groups().read_copied_topics_by(&copied_topic);
  }
}

rt::Task<> LinkNode::remove_awaited_topics(broker::ApiContext* shard,
                                           std::set<base::TopicName>* names) {
  co_await remove_topics_of_links(&shard->loop(), shard->image(),
                                  &awaited_logs_[shard->loop().index()], names);
}

void LinkNode::image_applied() {
  const broker::ImagePtr image = local_cluster_.broker().image();
  const bool same_settings = seen_ && seen_->same_as(image->configs());
  seen_ = image->configs();
  if (scope_.stop_requested() || (same_settings && !following_)) return;
  changed_ = true;
  pause_.notify_all();
  if (following_ || !has_work_for_links(*image)) return;
  following_ = true;
  scope_.spawn(follow());
}

void LinkNode::make_loops() {
  broker::BrokerServices& broker = local_cluster_.broker();
  const std::int64_t fetch_bytes =
      config::limit_for(broker.config().layers, config::MemoryUse::kLinks, INT64_MAX) /
      static_cast<std::int64_t>(broker.shard_count());
  const std::size_t key_bytes = kWindowKeyBytes * broker.shard_count();
  const auto window_bytes = static_cast<std::size_t>(
      config::limit_for(broker.config().layers, config::MemoryUse::kMergedKeys,
                        static_cast<std::int64_t>(kWindowKeysMax * key_bytes)));
  for (std::size_t i = loops_.size(); i < broker.shard_count(); ++i) {
    loops_.push_back(std::make_unique<LoopLinks>(broker.shard(i).replicas(), local_cluster_,
                                                 broker.cluster_id(), fetch_bytes,
                                                 window_bytes / key_bytes));
  }
}

rt::Task<> LinkNode::follow() {
  make_loops();
  rt::Loop& loop = local_cluster_.loop();
  base::Instant next_abort = loop.now();
  bool returns = false;
  while (!scope_.stop_requested()) {
    changed_ = false;
    const broker::ImagePtr image = local_cluster_.broker().image();
    update_rates(rates_, *image, local_cluster_.broker().node_id());
    for (const std::unique_ptr<LoopLinks>& one : loops_) {
      co_await rt::call(loop, one->loop(), one->follow(image, rates_));
    }
    if (scope_.stop_requested()) break;
    keep_managers(*image);
    const bool moving = !topics_in_transition(*image).empty();
    if (moving && loop.now() >= next_abort && is_failing_back(*image)) {
      next_abort = loop.now() + kAbandonedAfter;
      scope_.spawn(abort_abandoned(true));
    }
    const bool returned = std::exchange(returns, moving && is_promoted_again(*image));
    if (returns && !returned) scope_.spawn(abort_abandoned(false));
    if (links::manager_in(*image) == local_cluster_.broker().node_id()) {
      if (moving && !std::exchange(in_transitions_, true)) scope_.spawn(run_transitions());
      if (!links::filling_mirrors(*image).empty() && !std::exchange(watching_fillings_, true)) {
        scope_.spawn(watch_fillings());
      }
      if (!links::rules_to_inherit(*image).empty() && !std::exchange(passing_rules_on_, true)) {
        scope_.spawn(pass_rules_on());
      }
    }
    if (changed_) continue;
    if (!has_work_for_links(*image)) break;
    co_await pause_.wait(moving ? loop.now() + kTransitionLook : base::kNever, scope_.token());
  }
  following_ = false;
}

rt::Task<> LinkNode::abort_abandoned(bool if_failing_back) {
  if (!co_await rt::sleep_for(local_cluster_.loop(), kAbandonedAfter, scope_.token())) co_return;
  if (if_failing_back && !is_failing_back(*local_cluster_.broker().image())) co_return;
  for (std::size_t i = 0; i < promotions_.size() && !scope_.stop_requested(); ++i) {
    co_await rt::call(local_cluster_.loop(), loops_[i]->loop(),
                      promotions_[i]->abort_abandoned(kAbandonedAfter));
  }
}

void LinkNode::keep_managers(const metadata::Image& image) {
  std::vector<links::LinkSpec> specs;
  if (links::manager_in(image) == local_cluster_.broker().node_id()) specs = links::links_in(image);
  for (auto at = managers_.begin(); at != managers_.end();) {
    const auto serves = [&](const links::LinkSpec& link) { return at->second->serves(link); };
    if (std::ranges::any_of(specs, serves)) {
      ++at;
      continue;
    }
    scope_.spawn(retire(retiring_.emplace_back(std::move(at->second)).get()));
    commanded_.erase(at->first);
    at = managers_.erase(at);
  }
  for (const links::LinkSpec& link : specs) {
    std::unique_ptr<LinkManager>& manager = managers_[link.name];
    if (manager == nullptr)
      manager = std::make_unique<LinkManager>(local_cluster_, memories_, link);
    const std::string commanded = commands_in(image, link);
    if (std::exchange(commanded_[link.name], commanded) != commanded) manager->hurry();
  }
  std::erase_if(memories_,
                [&](const auto& memory) { return image.topic(memory.first) == nullptr; });
}

rt::Task<> LinkNode::retire(LinkManager* manager) {
  co_await manager->stop();
  std::erase_if(retiring_, [manager](const auto& one) { return one.get() == manager; });
}

rt::Task<> LinkNode::run_transitions() {
  while (co_await take_transitions()) {
    const base::Duration pause = transition_problems_.empty() ? kTransitionLook : kTransitionRetry;
    if (!co_await rt::sleep_for(local_cluster_.loop(), pause, scope_.token())) break;
  }
  transition_problems_.clear();
  in_transitions_ = false;
}

rt::Task<bool> LinkNode::take_transitions() {
  const broker::ImagePtr image = local_cluster_.broker().image();
  const std::vector<links::LocalTopic> topics = topics_in_transition(*image);
  if (topics.empty() || links::manager_in(*image) != local_cluster_.broker().node_id())
    co_return false;
  const links::Reports reports = co_await local_cluster_.gather({});
  std::vector<links::Change> changes;
  std::vector<base::TopicName> owners;
  const config::Values defaults =
      broker::mirrored_defaults(local_cluster_.broker().shard(0), *image);
  for (const links::LocalTopic& topic : topics) {
    links::Situation situation = local_cluster_.situation(*image, reports);
    // The controller may refuse this cluster's defaults for a topic, and no failover waits for
    // that.
    if (!transition_problems_.contains(topic.topic().name)) situation.defaults = defaults;
    for (links::Change& change :
         links::plan_transition(situation, topic, local_cluster_.is_compacted(topic))) {
      changes.push_back(std::move(change));
      owners.push_back(topic.topic().name);
    }
  }
  std::map<base::TopicName, std::string> problems;
  if (links::EndsByTopic rewound = rewound_by(*image, changes); !rewound.empty()) {
    client::Cluster* own = local_cluster_.client().get();
    if (own == nullptr) co_return true;
    auto held = co_await cap_group_offsets(own, rewound);
    held.merge(co_await cap_share_starts(own, rewound));
    for (std::size_t i = changes.size(); i-- > 0;) {
      const auto why = held.find(owners[i]);
      if (why == held.end()) continue;
      problems[owners[i]] = "Its groups' offsets cannot be moved back: " + why->second;
      changes.erase(changes.begin() + static_cast<std::ptrdiff_t>(i));
      owners.erase(owners.begin() + static_cast<std::ptrdiff_t>(i));
    }
  }
  const std::vector<LocalCluster::Result> results =
      co_await local_cluster_.store(std::move(changes));
  for (std::size_t i = 0; i < results.size(); ++i) {
    if (results[i].error_code == wire::ErrorCode::kNone || is_transient(results[i])) continue;
    problems[owners[i]] = "This cluster refuses its next step: " + results[i].error_message;
  }
  problems.merge(co_await settle_at_cuts(&local_cluster_, image, &reports));
  transition_problems_ = std::move(problems);
  co_return true;
}

rt::Task<> LinkNode::watch_fillings() {
  links::FillingGoals goals;
  const base::Instant began = local_cluster_.loop().now();
  for (;;) {
    const broker::ImagePtr image = local_cluster_.broker().image();
    const std::vector<links::LocalTopic> topics = links::filling_mirrors(*image);
    if (topics.empty() || links::manager_in(*image) != local_cluster_.broker().node_id()) break;
    wire::ReportLinksRequest asked;
    for (const links::LocalTopic& topic : topics) asked.topics.push_back(topic.id());
    const base::Instant now = local_cluster_.loop().now();
    const links::Reports reports = co_await local_cluster_.gather(std::move(asked));
    // What is not stored is planned again.
    static_cast<void>(co_await local_cluster_.store(goals.plan(topics, reports, now)));
    const auto pause =
        std::clamp<base::Duration>((local_cluster_.loop().now() - began) / kFillingLookShare,
                                   kTransitionLook, kFillingLookMax);
    if (!co_await rt::sleep_for(local_cluster_.loop(), pause, scope_.token())) break;
  }
  watching_fillings_ = false;
}

rt::Task<> LinkNode::pass_rules_on() {
  for (;;) {
    const broker::ImagePtr image = local_cluster_.broker().image();
    std::vector<links::Change> changes = links::rules_to_inherit(*image);
    if (changes.empty() || links::manager_in(*image) != local_cluster_.broker().node_id()) break;
    // What is not stored is planned again.
    static_cast<void>(co_await local_cluster_.store(std::move(changes)));
    if (!co_await rt::sleep_for(local_cluster_.loop(), kTransitionRetry, scope_.token())) break;
  }
  passing_rules_on_ = false;
}

void LinkNode::stop() {
  if (scope_.stop_requested()) return;
  scope_.stop();
  scope_.spawn(reads_.stop());
  if (!loops_.empty()) scope_.spawn(stop_all());
}

rt::Task<> LinkNode::stop_all() {
  for (auto& [name, manager] : std::exchange(managers_, {})) {
    scope_.spawn(retire(retiring_.emplace_back(std::move(manager)).get()));
  }
  co_await local_cluster_.client().close();
  for (const std::unique_ptr<LoopLinks>& one : loops_) {
    co_await rt::call(local_cluster_.loop(), one->loop(), one->stop());
  }
}

rt::Task<> LinkNode::join() { co_await scope_.join(); }

rt::Task<wire::DescribeResidencyResponse> LinkNode::describe_residency(bool all_topics) {
  broker::BrokerServices& broker = local_cluster_.broker();
  wire::DescribeResidencyResponse response;
  response.cluster_id = broker.cluster_id();
  response.topics = links::describe_copies(*broker.image(), all_topics);
  config::Layers layers = broker.config().layers;
  layers.set_dynamic({}, broker.image()->configs(metadata::ResourceType::kBroker, ""));
  add_store_copies(broker, layers, response.topics);
  response.default_regions =
      config::Residency(layers.get(config::kDefaultResidencyKey).value_or("")).list();
  response.topics_without_rule =
      static_cast<std::int32_t>(std::ssize(broker.image()->topics()) -
                                std::ranges::count_if(response.topics, [](const auto& topic) {
                                  return !topic.regions.empty();
                                }));
  response.links_declare_regions = std::ranges::any_of(
      broker.config().network.broker_listeners, [&](const config::Listener& listener) {
        return takes_anonymous(broker.config().layers, listener);
      });
  co_return response;
}

rt::Task<wire::ReportLinksResponse> LinkNode::report(wire::ReportLinksRequest request) {
  wire::ReportLinksResponse response;
  if (scope_.stop_requested()) co_return response;
  make_loops();
  const base::Milliseconds64 age(std::clamp<std::int64_t>(request.check_age_ms, 0, kCheckAgeMaxMs));
  const std::set<base::TopicId> checked(request.checked_topics.begin(),
                                        request.checked_topics.end());
  for (const std::unique_ptr<LoopLinks>& one : loops_) {
    auto reports =
        co_await rt::call(local_cluster_.loop(), one->loop(),
                          one->report(request.topics, request.producer_id, request.with_written));
    if (!checked.empty()) {
      reports = co_await rt::call(local_cluster_.loop(), one->loop(),
                                  one->read_back(std::move(reports), checked, age));
    }
    std::ranges::move(reports, std::back_inserter(response.partitions));
  }
  if (!request.with_notes) co_return response;
  for (const auto& [name, manager] : managers_) {
    std::optional<links::LinkNote> note = manager->note();
    const bool checking =
        name == request.checked_link && manager->check(local_cluster_.loop().now() - age, checked);
    if (!note) continue;
    note->checking = checking;
    const broker::ImagePtr image = local_cluster_.broker().image();
    for (const auto& [topic, problem] : transition_problems_) {
      const auto noted = std::ranges::find(note->topics, topic, &links::TopicNote::name);
      const auto local = links::LocalTopic::find(*image, topic.view());
      if (noted != note->topics.end()) {
        noted->problem = problem;
      } else if (local && local->link() == name) {
        // A manager that has never reached its source knows no topics.
        note->topics.push_back({.name = topic, .problem = problem});
      }
    }
    response.notes.push_back(std::move(*note));
  }
  co_return response;
}

rt::Task<wire::VisitSourceResponse> LinkNode::census(broker::RequestContext context,
                                                     bool with_hidden) {
  if (scope_.stop_requested()) co_return wire::VisitSourceResponse();
  // With them, stop() closes the client of this cluster.
  if (with_hidden) make_loops();
  co_return co_await serve_census(&local_cluster_, std::move(context), with_hidden);
}

rt::Task<cuts::Result<cuts::Taken>> LinkNode::stored_cut(std::vector<base::TopicId> topics) {
  links::Reports reports;
  const auto read = [&] {
    return links::cut_of_mirrors(
        local_cluster_.situation(*local_cluster_.broker().image(), reports), topics);
  };
  wire::Cut cut = read();
  if (!cut.topics.empty()) {
    // Only the notes of the manager, for the cut's age.
    reports = co_await local_cluster_.gather({.topics = {base::TopicId()}, .with_notes = true});
    cut = read();
  }
  const base::Milliseconds64 age(local_cluster_.loop().wall_now() - cut.time);
  co_return cuts::Taken{.cut = std::move(cut), .age = age};
}

}  // namespace moldau::linker
