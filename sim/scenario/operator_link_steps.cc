// The steps of the scenario "operator" that give commands to links, and have their claims judged.
#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>

#include <fmt/core.h>

#include "sim/scenario/operator_links.h"
#include "sim/scenario/operator_world.h"
#include "sim/scenario/plan.h"

namespace moldau::sim {
namespace {

constexpr base::Duration kPromotionWait = std::chrono::seconds(6);
constexpr std::size_t kRacingRecords = 40;
// One remedy may bring the next stop to light, in the same topic or further down a chain.
constexpr int kRemedyRounds = 8;
constexpr int kLooksForFenceMax = 400;

client::PromotionOrder order_for(const CommandScene& scene) {
  client::PromotionOrder order{.link = scene.route.name(), .wait = kPromotionWait};
  if (scene.impatient) order.wait = {};
  order.accepts_loss = scene.accepts_loss;
  for (const std::string& name : scene.topics) order.topics.emplace_back(name);
  return order;
}

// For a command that nobody waits for.
wire::ManageLinkRequest switchover_request(LinkRoute route, std::vector<base::TopicName> topics) {
  auto request =
      client::link_request(wire::LinkCommand::kSwitchover, route.name(), std::move(topics));
  request.accepts_loss = true;
  return request;
}

rt::Task<> note_its_end(rt::Task<> task, bool* ended) {
  co_await std::move(task);
  *ended = true;
}

}  // namespace

bool OperatorWorld::manage(std::size_t region, const wire::ManageLinkRequest& request) {
  BriefClient client(world_, region);
  const auto done = world_.run(client::manage_link(client.get(), request));
  std::string text = fmt::format("{} gets the command {} for {}", kRegionNames.at(region),
                                 request.command, request.name);
  for (const auto& setting : request.settings) text += " " + setting.name + "=" + setting.value;
  world_.note(text + (done ? "" : ": " + done.error().message));
  settled_ = false;
  return done.has_value();
}

// --- The links themselves

void OperatorWorld::link(LinkRoute route, bool merges, const TopicSet& pattern) {
  std::string source;
  for (const Node* machine : world_.machines(route.from)) {
    source += fmt::format("{}{}:{}", source.empty() ? "" : ",", machine->name(), kServerPort);
  }
  auto request = client::link_request(wire::LinkCommand::kCreate, route.name());
  request.settings = {{.name = "mode", .value = merges ? "merge" : "mirror"},
                      {.name = "source", .value = source},
                      {.name = "topics", .value = pattern_of(pattern)}};
  if (!merges) request.settings.push_back({.name = "groups", .value = ".*"});
  if (manage(route.into, request)) model_.allowed(route.into, pattern);
}

void OperatorWorld::link_anew(LinkRoute route, bool merges, const TopicSet& pattern) {
  if (view_.links.contains(route)) {
    manage(route.into, client::link_request(wire::LinkCommand::kDelete, route.name()));
  }
  link(route, merges, pattern);
}

void OperatorWorld::turn_to(LinkRoute promoted) {
  const std::size_t writer = promoted.into;
  const std::size_t third = kRegions - promoted.from - writer;
  if (!view_.links.contains({promoted.from, writer}) && rng().chance(1, 2)) {
    link({promoted.from, writer}, false, names_);
  }
  const LinkRoute former{third, promoted.from};
  if (!view_.links.contains(former) || rng().chance(1, 2)) return;
  const bool merges = view_.links.at(former).merges;
  if (rng().chance(3, 4))
    manage(third, client::link_request(wire::LinkCommand::kDelete, former.name()));
  link_anew({third, writer}, merges, names_);
  if (merges) link_anew({writer, third}, true, names_);
  mark(merges ? "standby merges" : "mirror turned to a new writer");
}

void OperatorWorld::create_link() {
  const std::size_t into = rng().below(kRegions);
  const LinkRoute route{into, (into + 1 + rng().below(kRegions - 1)) % kRegions};
  const bool merges = merges_ ? rng().chance(3, 4) : rng().chance(1, 8);
  const TopicSet pattern = rng().chance(1, 2) ? names_ : any_pattern();
  link_anew(route, merges, pattern);
  if (rng().chance(1, 2)) link_anew({route.from, route.into}, merges, pattern);
  mark("link created");
}

void OperatorWorld::delete_link() {
  const auto route = any_link();
  if (route &&
      manage(route->into, client::link_request(wire::LinkCommand::kDelete, route->name()))) {
    mark("link deleted");
  }
}

void OperatorWorld::alter_link() {
  const auto route = any_link();
  if (!route) return;
  const TopicSet pattern = any_pattern();
  auto request = client::link_request(wire::LinkCommand::kAlter, route->name());
  request.settings = {{.name = "topics", .value = pattern_of(pattern)}};
  if (!manage(route->into, request)) return;
  model_.allowed(route->into, pattern);
  mark("link altered");
}

void OperatorWorld::resume(LinkRoute route) {
  look();
  if (!view_.links.contains(route)) return;
  model_.allowed(route.into, view_.links.at(route).pattern);
  manage(route.into, client::link_request(wire::LinkCommand::kResume, route.name()));
}

void OperatorWorld::pause_or_resume() {
  const auto route = any_link();
  if (!route) return;
  if (view_.links.at(*route).paused) return resume(*route);
  if (manage(route->into, client::link_request(wire::LinkCommand::kPause, route->name()))) {
    mark("link paused");
  }
}

// Whether or not anything has stopped.
void OperatorWorld::skip_or_rejoin() {
  const auto route = any_link();
  if (!route) return;
  const TopicSet& pattern = view_.links.at(*route).pattern;
  const Remedy drawn = one_of(rng(), {Remedy::kSkipGap, Remedy::kSkipLost, Remedy::kRejoin});
  model_.allowed(route->into, pattern);
  if (manage(route->into, remedy_request(drawn, *route, *pattern.begin())) &&
      drawn == Remedy::kRejoin) {
    model_.rejoined({route->into, *pattern.begin()});
  }
}

// The source of the route forgets the other region.
void OperatorWorld::forget_at(LinkRoute route) {
  BriefClient other(world_, route.into);
  std::ignore = world_.run(other.get()->refresh(std::nullopt, other.get()->default_deadline()));
  const std::string cluster_id = other.get()->cluster_id();
  model_.forgot(desk_.glance(), route.from, cluster_id);
  if (manage(route.from, client::link_request(wire::LinkCommand::kForget, cluster_id))) {
    mark("cluster forgotten");
  }
}

void OperatorWorld::forget() {
  const std::size_t region = rng().below(kRegions);
  forget_at({.into = (region + 1 + rng().below(kRegions - 1)) % kRegions, .from = region});
}

void OperatorWorld::undelete() {
  for (const auto& [route, seen] : view_.links) {
    for (const auto& [name, told] : seen.topics) {
      if (!told.problem.contains("link undelete")) continue;
      model_.undeleted({route.into, name});
      if (manage(route.into, client::link_request(wire::LinkCommand::kUndelete, route.name(),
                                                  {base::TopicName(name)}))) {
        mark("topic undeleted");
      }
    }
  }
}

// --- Promotions

TopicSet OperatorWorld::any_selection(LinkRoute route) {
  const auto& topics = view_.links.at(route).topics;
  if (topics.empty() || rng().chance(1, 2)) return {};
  const auto index = static_cast<std::ptrdiff_t>(rng().below(topics.size()));
  return {std::next(topics.begin(), index)->first};
}

CommandScene OperatorWorld::scene_of(LinkRoute route, TopicSet topics) {
  look();
  desk_.add_offsets(view_);
  return {.model = &model_,
          .group = &group_,
          .route = route,
          .topics = std::move(topics),
          .before = view_,
          .began = world_.world().now(),
          .settled = settled_,
          .cut_off = cut_off_};
}

void OperatorWorld::play(CommandScene& scene, bool troubled,
                         const std::function<void(client::Cluster*)>& command) {
  const LinkRoute route = scene.route;
  const std::uint64_t number = ++plays_;
  if (troubled) {
    const bool crashes = rng().chance(1, 2);
    const std::size_t region = rng().chance(1, 2) ? route.into : route.from;
    const std::size_t node = rng().below(world_.machines(region).size());
    const auto longest = one_of<base::Duration>(
        rng(), {std::chrono::milliseconds(20), std::chrono::milliseconds(200)});
    world_.world().after(up_to(rng(), longest), [=, this, &scene] {
      if (plays_ != number) return;
      if (!crashes) {
        scene.cut_off = cut_off_ = true;
        return world_.cut(route.into, route.from);
      }
      scene.crashed = true;
      world_.crash(region, node);
      world_.world().after(up_to(rng(), std::chrono::seconds(2)), [this] { world_.start_all(); });
    });
  }
  BriefClient client(world_, route.into);
  BriefClient producer(world_, route.from);
  bool stop = false;
  bool ended = scene.raced.empty();
  rt::Scope beside(world_.loop());
  if (!ended) {
    scene.racing = desk_.new_records(*view_.topic(route.from, scene.raced), kRacingRecords);
    beside.spawn(note_its_end(desk_.write(producer.get(), scene.raced, &scene.racing,
                                          std::chrono::milliseconds(20), &stop),
                              &ended));
  }
  command(client.get());
  ++plays_;
  stop = true;
  // For the nodes to hear of what their controllers have stored.
  static_cast<void>(world_.run_for(std::chrono::milliseconds(20)));
  scene.at_end = desk_.glance();
  if (!world_.world().run_until([&] { return ended; }, kTaskTimeMax)) {
    expect("a producer does not come to its end");
  }
  if (!scene.raced.empty()) model_.wrote(scene.before, {route.from, scene.raced}, scene.racing);
  if (!world_.recover()) return;
  // A new leader's high watermark needs a moment.
  if (scene.crashed) static_cast<void>(world_.run_for(std::chrono::seconds(1)));
  scene.after = desk_.glance();
  desk_.add_logs(scene.after);
  desk_.add_offsets(scene.after);
  expect(judge_kept(scene));
  settled_ = settled_ && !scene.crashed;
}

// Null: it is not known which topics are promoted, or when.
void OperatorWorld::note_promotion(const CommandScene& scene,
                                   const std::vector<client::PromotedTopic>* done) {
  for (const std::string& name : scene.topics.empty() ? names_ : scene.topics) {
    const TopicAt place{scene.route.into, name};
    if (done == nullptr) {
      model_.promoted(place, false);
    } else if (std::ranges::count(*done, base::TopicName(name), &client::PromotedTopic::name) > 0) {
      model_.promoted(place, true);
      const SeenTopic* seen = scene.before.topic(place.region, name);
      if (seen == nullptr || seen->writable) continue;
      group_.carried_at[place] = world_.world().now();
      std::erase_if(group_.committed_in_mirror,
                    [&](const GroupSpot& spot) { return spot.place == place; });
    }
  }
  settled_ = false;
}

void OperatorWorld::switch_over() {
  if (!settled_ && rng().chance(2, 3)) rest();
  while (rng().chance(1, 2)) commit();
  const auto route = any_mirror_link();
  if (!route || world_.failed()) return;
  CommandScene scene = scene_of(*route, any_selection(*route));
  const std::string& first = scene.topics.empty() ? *names_.begin() : *scene.topics.begin();
  if (view_.topic(route->from, first) != nullptr && rng().chance(2, 3)) scene.raced = first;
  scene.impatient = rng().chance(1, 2);
  scene.accepts_loss = rng().chance(1, 2);
  world_.note("switchover of " + route->text() + " " + pattern_of(scene.topics) +
              (scene.accepts_loss ? ", which accepts a loss" : ""));
  client::ClientResult<client::SwitchoverClaims> claims;
  play(scene, rng().chance(1, 3), [&](client::Cluster* cluster) {
    claims = world_.run(client::switch_over(cluster, order_for(scene)));
  });
  world_.note("the switchover ends: " + (claims ? claims->trouble : claims.error().message));
  expect(judge_switchover(scene, claims));
  if (!claims && is_refusal(claims.error())) return mark("switchover refused");
  const bool done = claims && claims->outcome == client::PromotionOutcome::kDone;
  note_promotion(scene, done ? &claims->promoted : nullptr);
  if (done) mark(claims->nothing_lost ? "switched over" : "switched over with doubts");
  if (done && claims->offsets_carried && scene.settled) mark("offsets carried");
  if (claims && claims->outcome == client::PromotionOutcome::kCancelled) {
    mark("switchover cancelled");
    if (scene.impatient && !world_.failed()) switch_over();
  }
  if (done) turn_to(*route);
}

void OperatorWorld::look_at_switchover() {
  if (!settled_) rest();
  const auto route = any_mirror_link();
  if (!route || world_.failed()) return;
  CommandScene scene = scene_of(*route, any_selection(*route));
  if (view_.topic(route->from, *names_.begin()) != nullptr) scene.raced = *names_.begin();
  // A dry run lists losses apart from obstacles.
  scene.accepts_loss = true;
  world_.note("dry run of " + route->text() + " " + pattern_of(scene.topics));
  client::ClientResult<client::SwitchoverLook> seen;
  play(scene, false, [&](client::Cluster* cluster) {
    seen = world_.run(client::look_at_switchover(cluster, order_for(scene)));
    pause(std::chrono::milliseconds(300));
  });
  expect(seen ? judge_look(scene, *seen) : judge_no_change(scene));
  if (seen) mark("dry run");
}

void OperatorWorld::abandon_switchover() {
  const auto route = any_mirror_link();
  if (!route) return;
  CommandScene scene = scene_of(*route, {});
  manage(route->into, switchover_request(*route, {}));
  note_promotion(scene, nullptr);
  if (rng().chance(1, 4)) return;
  pause(std::chrono::milliseconds(100));
  client::ClientResult<client::CancelClaims> claims;
  world_.note("the switchover is to be cancelled");
  play(scene, rng().chance(1, 2), [&](client::Cluster* cluster) {
    claims = world_.run(client::cancel_switchover(cluster, order_for(scene)));
  });
  if (claims) expect(judge_cancel(scene, *claims));
  if (claims && !claims->topics.empty()) mark("switchover cancelled by hand");
}

std::optional<std::pair<LinkRoute, std::string>> OperatorWorld::any_standby() {
  rest();
  std::vector<std::pair<LinkRoute, std::string>> found;
  for (const auto& [route, seen] : view_.links) {
    for (const auto& [name, told] : seen.topics) {
      const SeenTopic* source = view_.topic(route.from, name);
      if (!seen.merges && !seen.paused && told.is_current() && source != nullptr &&
          source->writable) {
        found.emplace_back(route, name);
      }
    }
  }
  if (found.empty() || world_.failed()) return std::nullopt;
  return found[rng().below(found.size())];
}

void OperatorWorld::revoke_switchover() {
  const auto standby = any_standby();
  if (!standby) return;
  const auto& [route, name] = *standby;
  const TopicAt source{route.from, name};
  const auto takes_writes = [&] { return desk_.glance().topics[source].writable; };
  if (!manage(route.into, switchover_request(route, {base::TopicName(name)}))) return;
  model_.promoted({route.into, name}, false);
  for (int looks = 0; looks < kLooksForFenceMax && takes_writes(); ++looks) {
    pause(std::chrono::milliseconds(5));
  }
  world_.cut(route.into, route.from);
  cut_off_ = true;
  forget_at(route);
  // A way back may have been faster than the cut.
  if (!world_.run_for(std::chrono::milliseconds(100)) || !takes_writes()) return;
  write_to(source);
  const base::Instant healed = world_.world().now();
  rest();
  const SeenTopic* copy = view_.topic(route.into, name);
  if (copy != nullptr && copy->writable) group_.carried_at[{route.into, name}] = healed;
  if (!takes_writes()) expect("revoked: a switchover that was ended has closed " + source.text());
  mark("switchover revoked");
}

void OperatorWorld::rehearse() {
  const auto standby = any_standby();
  if (!standby) return;
  const auto& [route, name] = *standby;
  const TopicAt copy{route.into, name};
  // The model does not follow a copy into a third region; the search of all states does.
  if (view_.links.contains({kRegions - route.from - route.into, route.into})) return;
  const TopicSet pattern = view_.links.at(route).pattern;
  const LinkRoute back{.into = route.from, .from = route.into};
  if (!view_.links.contains(back) && rng().chance(3, 4)) link(back, false, {name});
  if (!manage(route.into, client::link_request(wire::LinkCommand::kDelete, route.name()))) return;
  auto failover =
      client::link_request(wire::LinkCommand::kFailover, route.name(), {base::TopicName(name)});
  const bool begun = manage(route.into, failover);
  link(route, false, pattern);
  if (!begun) return;
  model_.rehearsed(copy);
  rest();
  write_to(copy);
  write_to({route.from, name});
  rest();
  if (world_.failed()) return;
  mark("rehearsed");
  failover.takes_over = true;
  if (rng().chance(1, 3) && manage(route.into, failover)) return model_.promoted(copy, true);
  remove(copy);
  rest();
  if (!view_.topics.contains(copy)) expect("rehearsal: " + copy.text() + " is not mirrored again");
}

bool OperatorWorld::fail_over_at(LinkRoute route, TopicSet topics) {
  CommandScene scene = scene_of(route, std::move(topics));
  world_.note("failover of " + route.text() + " " + pattern_of(scene.topics));
  client::ClientResult<client::FailoverClaims> claims;
  play(scene, rng().chance(1, 6), [&](client::Cluster* cluster) {
    client::PromotionOrder order = order_for(scene);
    order.takes_over = !scene.before.links.contains(route);
    claims = world_.run(client::fail_over(cluster, std::move(order)));
  });
  world_.note("the failover ends: " + (claims ? claims->trouble : claims.error().message));
  if (!claims && is_refusal(claims.error())) {
    expect(judge_no_change(scene));
    return false;
  }
  if (!claims || claims->outcome != client::PromotionOutcome::kDone) {
    note_promotion(scene, nullptr);
    return true;
  }
  expect(judge_failover(scene, *claims));
  std::vector<client::PromotedTopic> done;
  for (const client::FailedOverTopic& told : claims->promoted) {
    done.push_back(told.topic);
    if (told.lost_records() > 0) mark("lost records counted");
  }
  note_promotion(scene, &done);
  mark("failed over");
  return true;
}

void OperatorWorld::fail_over() {
  const auto route = any_mirror_link();
  if (!route) return;
  const TopicSet topics = any_selection(*route);
  if (rng().chance(1, 2)) {
    // The source is lost to the others, and its clients go on.
    world_.cut(route->from, route->into);
    if (rng().chance(1, 2)) world_.cut(route->from, kRegions - route->from - route->into);
    cut_off_ = true;
  }
  while (rng().chance(1, 2)) write();
  fail_over_at(*route, topics);
  if (!world_.failed()) turn_to(*route);
}

void OperatorWorld::verify() {
  const auto copy = any_topic([](const SeenTopic& seen) { return !seen.writable || seen.merged; });
  if (copy && rng().chance(1, 2)) trim_at(*copy);
  rest();
  for (const auto& [route, seen] : view_.links) {
    if (world_.failed()) return;
    const CommandScene scene{.model = &model_, .route = route, .before = view_};
    BriefClient client(world_, route.into);
    for (const auto& [name, equal] : world_.run(verdicts_of(client.get(), route))) {
      expect(judge_verdict(scene, name, equal));
      mark(equal ? "verified" : "difference found");
    }
  }
}

// --- Stops

bool OperatorWorld::remedy(LinkRoute route, const std::string& topic, const std::string& problem) {
  const TopicAt place{route.into, topic};
  const bool merges = view_.links.at(route).merges;
  const std::optional<Remedy> named = remedy_in(problem);

  const std::size_t third = kRegions - route.from - route.into;
  if (problem.contains("The writer has moved") && !view_.links.contains({route.from, third})) {
    link({route.from, third}, false, names_);
    // That region may have lost the topic, or passed it on.
    return false;
  }
  if (named && (merges || rng().chance(3, 4))) {
    if (manage(route.into, remedy_request(*named, route, topic)) && named == Remedy::kRejoin) {
      model_.rejoined(place);
      mark("rejoined");
    }
  } else if (!merges && rng().chance(1, 2)) {
    for (std::size_t from = 0; from < kRegions; ++from) {
      if (problem.contains("link failover " + LinkRoute{route.into, from}.name()))
        route.from = from;
    }
    // A rival whose clock is ahead may make it a mirror again.
    return !fail_over_at(route, {topic});
  } else if (!merges) {
    remove(place);
  } else if (view_.topic(route.from, topic) == nullptr) {
    const SeenTopic& own = view_.topics.at(place);
    create({route.from, topic}, own.logs.size(), own.compacted);
  }
  return true;
}

void OperatorWorld::end_stops() {
  std::string last;
  for (int round = 0; round < kRemedyRounds; ++round) {
    rest();
    std::optional<std::string> now;
    const auto links = view_.links;
    for (const auto& [route, seen] : links) {
      for (const auto& [name, told] : seen.topics) {
        if (world_.failed() || now || seen.paused) break;
        if (told.problem.contains("residency")) continue;
        if (told.state != wire::link_word::kStopped || !view_.topic(route.into, name)) continue;
        const std::string stop = fmt::format("{} has stopped {} ({}): {}", route.text(), name,
                                             view_.topic(route.into, name)->id, told.problem);
        if (stop == last) return expect("endless stop: " + stop);
        now = remedy(route, name, told.problem) ? stop : "";
      }
    }
    if (!last.empty()) mark("stop ended");
    if (!now) return;
    last = *now;
    // A partition that has stopped looks at its source only now and then.
    static_cast<void>(world_.recover() && world_.run_for(std::chrono::seconds(6)));
  }
}

}  // namespace moldau::sim
