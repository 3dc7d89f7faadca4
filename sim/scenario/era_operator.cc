#include "sim/scenario/era_operator.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include <fmt/core.h>

#include "base/number_text.h"
#include "base/result.h"
#include "client/reassignment_admin.h"
#include "client/tier_admin.h"
#include "config/link_settings.h"
#include "metadata/era_of.h"
#include "tier/names.h"
#include "tiering/era_gate.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr int kAdviceRoundsMax = 6;
constexpr base::Duration kEraJobPatience = 8s;
// Until every broker has a change of the metadata.
constexpr base::Duration kMetadataSpreads = 200ms;

rt::Task<client::ClientResult<base::TopicId>> create_era_topic(client::Cluster* cluster,
                                                               client::NewTopic topic) {
  client::Admin admin(*cluster);
  auto outcomes = CO_TRY(co_await admin.create_topics({std::move(topic)}));
  co_return outcomes.front().result;
}

rt::Task<client::ClientResult<base::TopicId>> delete_era_topic(client::Cluster* cluster,
                                                               base::TopicName topic) {
  client::Admin admin(*cluster);
  auto outcomes = CO_TRY(co_await admin.delete_topics({std::move(topic)}));
  co_return outcomes.front().result;
}

rt::Task<client::ClientResult<base::TopicId>> grow_era_topic(client::Cluster* cluster,
                                                             base::TopicName topic,
                                                             std::int32_t partitions) {
  client::Admin admin(*cluster);
  auto outcomes = CO_TRY(co_await admin.create_partitions({std::move(topic)}, partitions));
  co_return outcomes.front().result;
}

rt::Task<client::ClientResult<void>> commit_era_job(client::Cluster* cluster, std::string group,
                                                    client::CommittedOffset offset) {
  client::GroupAdmin admin(*cluster);
  co_return co_await admin.commit(base::GroupId(group), {std::move(offset)});
}

rt::Task<client::ClientResult<void>> set_era_topic(client::Cluster* cluster, std::string topic,
                                                   std::vector<client::SettingChange> changes) {
  client::SettingsAdmin admin(*cluster);
  co_return co_await admin.change(client::ConfigResource::kTopic, topic, std::move(changes));
}

rt::Task<client::ClientResult<base::Offset>> trim_era_topic(client::Cluster* cluster,
                                                            base::TopicPartition id,
                                                            base::Offset below) {
  client::Admin admin(*cluster);
  const client::TopicInfo topic = CO_TRY(co_await cluster->topic(id.topic));
  co_return (co_await admin.delete_records(topic, {{id.partition, below}})).at(id.partition);
}

rt::Task<client::ReassignmentAdmin::Rejected> elect_next_replica(client::Cluster* cluster,
                                                                 base::TopicPartition id) {
  const client::TopicInfo topic = CO_TRY(co_await cluster->topic(id.topic));
  auto replicas = topic.partitions.at(static_cast<std::size_t>(id.partition.value())).replicas;
  std::ranges::rotate(replicas, replicas.begin() + 1);
  client::ReassignmentAdmin admin(cluster);
  CO_TRY(co_await admin.alter({{id, replicas}}));
  co_return co_await admin.elect_leaders({id});
}

// Empty if the operator can follow all that the finding advises. What it does is held against the
// ledger, which no deletion by hand would pass.
std::string unfit_advice(std::string_view text) {
  for (const char* by_hand : {"delete the topic", "delete the folder", "delete the objects"}) {
    if (text.contains(by_hand)) return by_hand;
  }
  constexpr std::array<std::string_view, 12> kFollowed = {
      "tier status",           "tier check",   "tier sync",
      "tier restore",          "tier give-up", "tier remove",
      "topic trim` to offset", "check`",       "config set topic",
      "topic alter",           "topic lock",   "help "};
  constexpr std::string_view kCommand = "`moldau ";
  for (auto at = text.find(kCommand); at != text.npos; at = text.find(kCommand)) {
    text.remove_prefix(at + kCommand.size());
    if (std::ranges::none_of(kFollowed, [&](auto one) { return text.starts_with(one); })) {
      return std::string(text.substr(0, text.find('`')));
    }
  }
  return {};
}

}  // namespace

std::string alarms_of(const wire::ManageTierResponse& response) {
  std::string text;
  for (const auto& finding : response.findings) {
    if (finding.unsafe) text += fmt::format("[{}: {}]", finding.subject, finding.text);
  }
  return text;
}

std::vector<std::string> words_behind(std::string_view text, std::string_view phrase) {
  const std::size_t at = text.find(phrase);
  if (at == text.npos) return {};
  text.remove_prefix(at + phrase.size());
  const auto words =
      config::fields_of(text.substr(0, std::min(text.find_first_of("`;"), text.find(", "))), ' ');
  return {words.begin(), words.end()};
}

bool EraOperator::create_topic(EraSite& site, client::NewTopic topic) {
  std::string what = site.name() + " creates " + topic.name.value();
  for (const auto& [key, value] : topic.configs) what += fmt::format(" {}={}", key, value);
  world_->note(what);
  topic.replication_factor = static_cast<std::int16_t>(site.shape().nodes);
  const auto done = world_->ask(site, &create_era_topic, topic);
  return done ? world_->run_for(kMetadataSpreads)
              : world_->fail(what + ": " + done.error().message);
}

bool EraOperator::delete_topic(EraSite& site, const std::string& topic) {
  const std::string what = site.name() + " deletes " + topic;
  world_->note(what);
  const auto done = world_->ask(site, &delete_era_topic, base::TopicName(topic));
  if (!done) return world_->fail(what + ": " + done.error().message);
  EraLedger& ledger = world_->ledger();
  ledger.erase(site.history, ledger.in_log(site.history, topic));
  ledger.empty_store(site.history, topic);
  site.history.deleted_topics.insert(topic);
  return world_->run_for(kMetadataSpreads);
}

bool EraOperator::set(EraSite& site, const std::string& topic,
                      std::vector<client::SettingChange> changes) {
  std::string what = site.name() + " sets " + topic;
  for (const auto& one : changes) what += fmt::format(" {}={}", one.name, one.value.value_or(""));
  world_->note(what);
  const auto done = world_->ask(site, &set_era_topic, topic, changes);
  return done ? world_->run_for(kMetadataSpreads)
              : world_->fail(what + ": " + done.error().message);
}

bool EraOperator::grow(EraSite& site, const std::string& topic, std::int32_t partitions) {
  const std::string what = fmt::format("{} gives {} {} partitions", site.name(), topic, partitions);
  world_->note(what);
  const auto done = world_->ask(site, &grow_era_topic, base::TopicName(topic), partitions);
  return done ? world_->run_for(kMetadataSpreads)
              : world_->fail(what + ": " + done.error().message);
}

bool EraOperator::commit(EraSite& site, const std::string& group,
                         const client::CommittedOffset& offset) {
  const std::string what = fmt::format("{} at {} commits {} in {}", group, site.name(),
                                       offset.offset.value(), offset.partition.to_string());
  world_->note(what);
  const auto done = world_->ask(site, &commit_era_job, group, offset);
  return done.has_value() || world_->fail(what + ": " + done.error().message);
}

void EraOperator::trim(EraSite& site, const base::TopicPartition& partition, base::Offset below,
                       const RecordSet& known) {
  EraLedger& ledger = world_->ledger();
  RecordSet records = known & ledger.of_topic(partition.topic.view());
  std::erase_if(records, [&](std::size_t number) {
    const EraRecord& one = ledger.at(number);
    return one.partition != partition.partition || one.offset == base::kNoOffset ||
           one.offset >= below;
  });
  const auto done = world_->ask(site, &trim_era_topic, partition, below);
  world_->note(fmt::format("{} trims {}-{} to {}: {}", site.name(), partition.topic.view(),
                           partition.partition.value(), below.value(),
                           done ? "done" : done.error().message));
  done ? ledger.erase(site.history, records) : ledger.give_up(site.history, records);
}

bool EraOperator::command_link(const EraSite& site, const wire::ManageLinkRequest& request) {
  const std::string what =
      fmt::format("{} gives its link the command {}", site.name(), request.command);
  world_->note(what);
  const auto done = world_->ask(site, &client::manage_link, request);
  return done.has_value() || world_->fail(what + ": " + done.error().message);
}

// The source's retention may overtake a mirror that has gone back.
bool EraOperator::resume_link(const EraSite& site) {
  auto request = client::link_request(wire::LinkCommand::kResume, kEraLink);
  request.settings.push_back({.name = std::string(wire::link_setting::kSkipLost), .value = "true"});
  return command_link(site, request);
}

wire::ManageTierResponse EraOperator::run(const EraSite& site,
                                          const wire::ManageTierRequest& request) {
  world_->note(fmt::format("{} runs job {} of moldau tier{} {}", site.name(), request.command,
                           request.take_over ? " --take-over" : "", request.from));
  const auto done = world_->ask(site, &client::run_tier_job, request, {});
  wire::ManageTierResponse response = done.value_or(wire::ManageTierResponse());
  if (!done) response.findings.push_back({.text = done.error().message, .unsafe = true});
  for (const auto& one : response.findings) {
    world_->note(
        fmt::format("{}{} {}: {}", one.unsafe ? "unsafe: " : "", one.kind, one.subject, one.text));
    if (const std::string advice = unfit_advice(one.text); !advice.empty()) {
      world_->fail(fmt::format("the advice '{}' may destroy a last copy: {}", advice, one.text));
    }
  }
  return response;
}

std::optional<wire::ManageTierResponse> EraOperator::sync(const EraSite& site) {
  auto response = run(site, client::tier_request(wire::TierCommand::kSync, kEraJobPatience));
  if (client::is_safe(response) && !rules_.after_sync(site)) return std::nullopt;
  return response;
}

bool EraOperator::drill(EraSite& owner) {
  EraSite& spare = world_->add_stranger("spare", &world_->store());
  if (!world_->start(spare) || !world_->run_for(1s)) return false;
  wire::ManageTierRequest request = client::tier_request(wire::TierCommand::kRestore);
  request.from = world_->cluster_id();
  for (const auto& backup :
       run(owner, client::tier_request(wire::TierCommand::kListClusters)).backups) {
    if (backup.own) request.life = backup.life;
  }
  request.take_over = request.accept_loss = true;
  world_->asker = &spare;
  const bool refused = alarms_of(run(spare, request)).contains("still runs");
  world_->asker = nullptr;
  if (refused) {
    world_->mark("drill beside a running owner");
    if (!spare.topics().empty()) return world_->fail("a refused take-over has restored topics");
    const RecordSet* known = request.life < 0 ? nullptr : &owner.history.held;
    if (!restore_into(spare, {.from = request.from, .life = request.life}, known)) return false;
  }
  world_->discard(spare);
  return world_->verify_all();
}

std::optional<EraRestore> EraOperator::restore_into(EraSite& spare, const RestoreFlags& flags,
                                                    const RecordSet* known) {
  wire::ManageTierRequest request = client::tier_request(wire::TierCommand::kRestore);
  request.from = flags.from;
  request.life = flags.life;
  if (!flags.topic.empty()) request.topics.emplace_back(flags.topic);
  world_->note(fmt::format("life {} is restored {}", flags.life, flags.topic));
  const EraRules::Stored before = rules_.stored();
  EraRestore restored{.response = run(spare, request)};
  const auto is_loss = [](const auto& count) { return count.name == "losses" && count.value > 0; };
  if (std::ranges::any_of(restored.response.counts, is_loss)) {
    world_->mark("restore refused until its loss is accepted");
    if (client::is_safe(restored.response) || !spare.topics().empty()) {
      world_->fail("a restore names a loss, and goes on");
      return std::nullopt;
    }
    request.accept_loss = true;
    restored.response = run(spare, request);
  }
  restored.served = world_->read(spare);
  restored.with_aborted = world_->read(spare, false).records();
  // It has said so if no backup has offsets that fit the store.
  const auto is_of_offsets = [](const auto& finding) {
    return finding.subject == "offsets" && finding.kind == wire::tier_word::kBehind;
  };
  if (known == nullptr || may_have_holes || !client::is_safe(restored.response)) return restored;
  const RecordSet served = restored.served.records();
  const bool well = rules_.after_restore(spare, served, *known, before) &&
                    (std::ranges::any_of(restored.response.findings, is_of_offsets) ||
                     rules_.skips_no_work(spare, served, *known));
  return well ? std::optional(std::move(restored)) : std::nullopt;
}

std::optional<EraRestore> EraOperator::restore(const RestoreFlags& flags, const RecordSet* known) {
  EraSite& spare = world_->add_stranger("spare", &world_->store());
  if (!world_->start(spare) || !world_->run_for(1s)) return std::nullopt;
  std::optional<EraRestore> restored = restore_into(spare, flags, known);
  world_->discard(spare);
  return restored;
}

bool EraOperator::remove(EraSite& site, const std::string& folder) {
  constexpr base::Milliseconds64 kWaited = std::chrono::hours(25);
  for (auto& [key, object] : world_->store().objects()) {
    object.modified = object.modified - kWaited.count();
  }
  auto request = client::tier_request(wire::TierCommand::kRemove);
  request.from = folder;
  request.execute = true;
  const EraRules::Stored before = rules_.stored();
  world_->contender = &site;
  const bool is_whole = client::is_safe(run(site, request));
  if (is_whole) world_->mark("folder removed");
  if (is_whole && before.holds_invoices && site.shape().cluster_id != folder &&
      folder == world_->cluster_id()) {
    return world_->fail("a removal succeeds, although a topic is held");
  }
  return rules_.after_removal(before);
}

// They stay owed: the restore leaves them in the rescue folder.
bool EraOperator::save_orphans(const wire::ManageTierResponse& response) {
  const std::string folder = tier::rescue_folder(world_->cluster_id());
  const auto names_it = [&folder](const auto& finding) { return finding.text.contains(folder); };
  return std::ranges::none_of(response.findings, names_it) || restore({.from = folder}).has_value();
}

// The command says that a key whose last record was in a gap has its older value again.
void EraOperator::accept_gaps(EraSite& site, const base::TopicPartition& id,
                              const wire::ManageTierResponse& response) {
  EraLedger& ledger = world_->ledger();
  for (const auto& finding : response.findings) {
    // A to B.
    const auto words = words_behind(finding.text.substr(0, finding.text.find('.')), "offsets ");
    if (finding.kind != wire::tier_word::kGiveUp || words.size() != 3) continue;
    const base::Offset first(base::parse_integer(words[0]).value_or(0));
    const base::Offset last(base::parse_integer(words[2]).value_or(-1));
    RecordSet gap = ledger.of_topic(id.topic.view());
    std::erase_if(gap, [&](std::size_t number) {
      const EraRecord& one = ledger.at(number);
      return one.partition != id.partition || one.offset < first || one.offset > last;
    });
    site.history.in_gaps += (gap & site.history.held) - site.in_logs();
    ledger.accepted_gaps += gap;
  }
}

// The ledger releases nothing here: the advice may give up only what a fault has destroyed.
bool EraOperator::follow_give_ups(EraSite& site, const wire::ManageTierResponse& response) {
  std::set<std::vector<std::string>> seen;
  for (const auto& finding : response.findings) {
    // TOPIC --partition N --offset N
    const auto words = words_behind(finding.text, "`moldau tier give-up ");
    if (words.size() != 5 || !seen.insert(words).second) continue;
    if (!may_have_holes) return world_->fail("a hole without a cause: " + alarms_of(response));
    world_->mark("range given up as a finding advises");
    if (seen.size() == 1 && !save_orphans(response)) return false;
    const auto number = [](const std::string& word) {
      return base::parse_integer(word).value_or(0);
    };
    const base::TopicPartition id{
        base::TopicName(words[0]),
        base::PartitionIndex(static_cast<std::int32_t>(number(words[2])))};
    const auto elect_next = [&] {
      const auto elected = world_->ask(site, &elect_next_replica, id);
      return elected ? world_->run_for(2s)
                     : world_->fail("no election: " + elected.error().message);
    };
    const bool rotates =
        site.shape().nodes > 1 && finding.text.contains("let each other replica lead");
    for (std::size_t turn = 0; rotates && turn < site.shape().nodes; ++turn) {
      if (!elect_next()) return false;
      if (world_->read(site, false).obstacle.empty())
        world_->mark("another replica has what the store lost");
    }
    auto request = client::tier_request(wire::TierCommand::kGiveUp, kEraJobPatience);
    request.topics = {id.topic};
    request.partition = id.partition;
    request.offset = base::Offset(number(words[4]));
    request.execute = true;
    const auto give_up = [&] {
      const wire::ManageTierResponse done = run(site, request);
      accept_gaps(site, id, done);
      return alarms_of(done);
    };
    std::string refusal = give_up();
    for (std::size_t turn = 1; turn < site.shape().nodes && refusal.contains("Let it lead");
         ++turn) {
      if (!elect_next()) return false;
      refusal = give_up();
    }
    const auto below = words_behind(refusal, "`moldau topic trim` to offset ");
    if (!below.empty()) trim(site, id, base::Offset(number(below.front())), {});
  }
  return true;
}

bool EraOperator::take_over(EraSite& site) {
  wire::ManageTierRequest request = client::tier_request(wire::TierCommand::kSync, kEraJobPatience);
  request.take_over = true;
  world_->contender = &site;
  world_->changed_by_contender.clear();
  const auto is_copy = [&site] {
    return metadata::era_of(*site.image()).value_or(config::Era{.is_copy = true}).is_copy;
  };
  const bool was_copy = metadata::era_of(*site.image()).value_or(config::Era()).is_copy;
  const EraRules::Stored before = rules_.stored();
  for (int round = 1;; ++round) {
    const wire::ManageTierResponse response = run(site, request);
    const std::string alarms = alarms_of(response);
    if (response.done && !is_copy() && !alarms.contains("not taken over")) break;
    if (alarms.contains("is behind it. Run `moldau tier restore")) {
      world_->mark("take-over refused");
      world_->contender = nullptr;
      site.history.owns_store = false;
      return world_->changed_by_contender.empty() ||
             world_->fail("a refused take-over has changed " + world_->changed_by_contender);
    }
    if (round == kAdviceRoundsMax) return world_->fail("no take-over: " + alarms);
    if (!world_->run_for(1s)) return false;
  }
  if (!world_->run_for(tiering::kEraLease)) return false;
  if (EraSite* former = world_->owner()) former->history.owns_store = false;
  world_->ledger().take_over(site.history);
  world_->contender = nullptr;
  // A cluster that passes for the original is not compared with the store.
  if (was_copy) world_->mark("take-over by a copy that lacks only steps");
  return !was_copy || rules_.after_take_over(site, before);
}

bool EraOperator::make_safe(EraSite& site) {
  wire::ManageTierRequest check = client::tier_request(wire::TierCommand::kCheck, kEraJobPatience);
  check.read_all = true;
  std::string alarms;
  for (int round = 0; round < kAdviceRoundsMax; ++round) {
    Served served;
    wire::ManageTierResponse checked = run(site, check);
    if (!world_->verify(site, &served)) return false;
    if (client::is_safe(checked) && !served.obstacle.empty()) {
      return world_->fail("the check passes, and a consumer fails: " + served.obstacle);
    }
    const auto synced = sync(site);
    if (!synced) return false;
    alarms = alarms_of(checked) + alarms_of(*synced);
    if (alarms.empty()) {
      EraLedger& ledger = world_->ledger();
      ledger.synced = site.history;
      ledger.synced.held = site.history.held & world_->tiered_at(site);
      ledger.ever_synced += ledger.synced.held;
      // A link may bring them again.
      ledger.synced.deleted = site.history.deleted - ledger.of_topic(kEraMirror);
      return true;
    }
    // The brokers get one round to mend what they can.
    checked.findings.insert(checked.findings.end(), synced->findings.begin(),
                            synced->findings.end());
    if (round > 0 && !follow_give_ups(site, checked)) return false;
    if (!world_->run_for(2s)) return false;
  }
  return world_->fail(site.name() + " does not become safe: " + alarms);
}

}  // namespace moldau::sim
