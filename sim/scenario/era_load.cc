#include "sim/scenario/era_load.h"

#include <chrono>
#include <iterator>
#include <utility>

#include <fmt/core.h>

#include "sim/scenario/plan.h"
#include "sim/scenario/region_setup.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr const char* kEraTierKey = "remote.storage.enable";
constexpr const char* kEraLocalKey = "local.retention.bytes";
constexpr const char* kEraShortRetention = "1500";
constexpr std::uint64_t kEraKeys = 6;
// So many records close a segment.
constexpr std::size_t kEraSegmentRecords = 6;

bool compacts(const EraSite& site, const std::string& topic) {
  return site.setting(topic, "cleanup.policy") == "compact";
}

bool keeps_little(const EraSite& site, const std::string& topic) {
  return site.setting(topic, "retention.bytes") == kEraShortRetention;
}

bool has_tier(const EraSite& site, const std::string& topic) {
  return site.setting(topic, kEraTierKey) == "true";
}

RegionSettings small_segments() {
  return {{"internal.segment.bytes", "1000"},
          {"min.cleanable.dirty.ratio", "0.01"},
          {"delete.retention.ms", "100"},
          {"retention.ms", "-1"}};
}

}  // namespace

EraLoad::EraLoad(EraWorld& world, EraOperator& person)
    : world_(&world), person_(&person), transaction_version_(one_of(rng(), {1, 2})) {}

bool EraLoad::begin(EraSite& original) {
  return create_topic(original) && create_topic(original) && transact(original, nullptr) &&
         (rng().chance(2, 3) || begin_mirror(original));
}

bool EraLoad::step(EraSite& site) {
  if (source_ != nullptr && rng().chance(1, 4)) return step_at_source();
  const std::string topic = any_topic(site);
  if (topic.empty()) return create_topic(site);
  const std::uint64_t drawn = rng().below(20);
  if (drawn < 5) return write(site, topic);
  if (drawn < 10) return transact(site, nullptr);
  if (drawn < 13) return compacts(site, topic) ? erase_keys(site, topic) : trim(site, topic);
  if (drawn < 14) return create_topic(site);
  if (drawn < 15) return person_->delete_topic(site, topic);
  if (drawn < 17) return switch_tier(site, topic) && write(site, topic);
  const bool of_policy = compacts(site, topic) || (!has_tier(site, topic) && rng().chance(1, 2));
  return (of_policy ? switch_policy(site, topic) : switch_retention(site, topic)) &&
         write(site, topic);
}

bool EraLoad::end(EraSite& owner) {
  EraWrite last{.transactional_id = "teller"};
  for (const std::string& topic : owner.topics()) {
    if (topic != kEraMirror) last.records += draw_records(owner, topic, 2);
  }
  const std::string error = send(owner, last);
  if (!error.empty()) return world_->fail("the last transaction fails: " + error);
  const auto lag = [&] {
    const auto now = world_->ask(owner, &linked_topic, kEraLink, kEraMirror, true);
    if (now.state == wire::link_word::kMirroring && now.lag_records == 0) return std::string();
    return fmt::format("it is {} with a lag of {}. {}", now.state, now.lag_records, now.problem);
  };
  return source_ == nullptr || world_->await(lag, "the mirror does not catch up");
}

// --- Records

std::string EraLoad::any_topic(const EraSite& site) {
  std::vector<std::string> topics = site.topics();
  if (&site != source_) std::erase(topics, kEraMirror);
  std::erase(topics, kEraOrders);
  std::erase(topics, kEraInvoices);
  return topics.empty() ? "" : topics[rng().below(topics.size())];
}

RecordSet EraLoad::draw_records(const EraSite& site, const std::string& topic, std::size_t count) {
  const std::size_t partitions = site.image()->topic(topic)->partitions.size();
  RecordSet records;
  while (records.size() < count) {
    const base::PartitionIndex partition(static_cast<std::int32_t>(rng().below(partitions)));
    // Half of the keys are hardly written again.
    const std::uint64_t key = rng().below(rng().chance(1, 2) ? kEraKeys : 1000);
    records.insert(
        ledger().add({.topic = topic, .partition = partition, .key = std::to_string(key)}));
  }
  return records;
}

// The settings under which a record was written count, and those that an operator chooses for it
// later. Those that come back with older disks do not.
void EraLoad::apply_settings(EraSite& site, const std::string& topic, const RecordSet& records) {
  if (&site == source_) {
    // A tiered mirror follows its source's retention, and is never compacted.
    bool expires = keeps_little(site, topic);
    for (const EraSite* twin : world_->twins()) expires = expires || keeps_little(*twin, topic);
    if (expires) ledger().release(records);
  } else if (compacts(site, topic)) {
    for (const std::size_t number : records) ledger().at(number).compactable = true;
    ledger().compact(site.history, topic);
  } else if (keeps_little(site, topic)) {
    ledger().give_up(site.history, records);
  }
}

std::string EraLoad::send(EraSite& site, EraWrite write) {
  write.version = transaction_version_;
  const auto done = world_->ask(site, &write_era_records, &ledger(), write);
  const bool counts = write.end == EraWrite::End::kCommit;
  for (const std::size_t number : write.records) {
    EraRecord& one = ledger().at(number);
    if (!write.transactional_id.empty()) one.transaction = *write.records.begin();
    if (!has_tier(site, one.topic)) ledger().ever_untiered.insert(one.topic);
    if (!counts) one.fate = EraRecord::Fate::kAborted;
    if (counts) site.history.held.insert(number);
    // A mirror owes a record once it has served it.
    if (counts && done && &site != source_) ledger().acknowledge(site.history, number);
  }
  for (const std::string& topic : site.topics()) {
    apply_settings(site, topic, write.records & ledger().of_topic(topic));
  }
  std::string error = done ? "" : done.error().message;
  world_->note(fmt::format("{} gets {} {}{} {}", site.name(), ledger().text_of(write.records),
                           write.transactional_id, counts ? "" : ", not committed", error));
  return error;
}

bool EraLoad::write(EraSite& site, const std::string& topic) {
  send(site, {.records = draw_records(site, topic, 1 + rng().below(3 * kEraSegmentRecords))});
  return true;
}

bool EraLoad::transact(EraSite& site, const std::function<void(const RecordSet&)>& midway) {
  if (any_topic(site).empty() && !create_topic(site)) return false;
  using enum EraWrite::End;
  EraWrite write{.transactional_id = one_of(rng(), {"teller", "teller", "teller", "clerk"}),
                 .end = one_of(rng(), {kCommit, kCommit, kCommit, kCommit, kAbort, kAbandon})};
  for (int part = 0; part < 2; ++part) {
    const std::string topic = any_topic(site);
    write.records += draw_records(site, topic, 1 + rng().below(4));
  }
  if (midway) write.before_end = [&] { midway(write.records); };
  send(site, write);
  return true;
}

// The cleaner needs two passes to remove a tombstone, and closed segments for each.
bool EraLoad::erase_keys(EraSite& site, const std::string& topic) {
  RecordSet tombstones;
  for (const std::size_t number : site.history.held& ledger().of_topic(topic)) {
    const EraRecord old = ledger().at(number);
    if (rng().chance(2, 3)) continue;
    tombstones.insert(ledger().add(
        {.topic = topic, .partition = old.partition, .key = old.key, .tombstone = true}));
  }
  send(site, {.records = tombstones});
  for (int pass = 0; pass < 2; ++pass) {
    send(site, {.records = draw_records(site, topic, 2 * kEraSegmentRecords)});
    if (!world_->run_for(1500ms)) return false;
  }
  return rng().chance(1, 2) || switch_policy(site, topic);
}

bool EraLoad::trim(EraSite& site, const std::string& topic) {
  const RecordSet held = ledger().in_log(site.history, topic);
  if (held.empty()) return true;
  const auto place = static_cast<std::ptrdiff_t>(rng().below(held.size()));
  const EraRecord last = ledger().at(*std::next(held.begin(), place));
  person_->trim(site, {base::TopicName(topic), last.partition}, last.offset + 1, held);
  return true;
}

// --- Topics

bool EraLoad::create_topic(EraSite& site) {
  const std::string name = fmt::format("topic{}", ++topics_);
  RegionSettings settings = small_segments();
  if (topics_ == 1 || rng().chance(4, 5)) settings.emplace_back(kEraTierKey, "true");
  if (rng().chance(2, 5)) {
    settings.emplace_back("cleanup.policy", "compact");
  } else {
    settings.emplace_back(kEraLocalKey, one_of(rng(), {"1", "1", "1400", "-2"}));
    if (rng().chance(1, 6)) settings.emplace_back("retention.bytes", kEraShortRetention);
  }
  return person_->create_topic(site, {.name = base::TopicName(name),
                                      .partitions = one_of(rng(), {1, 1, 2}),
                                      .configs = std::move(settings)}) &&
         write(site, name);
}

bool EraLoad::add_partition(EraSite& site) {
  const std::string topic = any_topic(site);
  if (topic.empty()) return true;
  const auto count = static_cast<std::int32_t>(site.image()->topic(topic)->partitions.size());
  return person_->grow(site, topic, count + 1) && write(site, topic);
}

bool EraLoad::tier_a_topic(EraSite& site) {
  for (const std::string& topic : site.topics()) {
    if (topic == kEraMirror || has_tier(site, topic)) continue;
    return switch_tier(site, topic) && write(site, topic);
  }
  return true;
}

bool EraLoad::purge_input(EraSite& site) {
  const std::string topic = any_topic(site);
  if (topic.empty() || compacts(site, topic)) return true;
  const RecordSet records = draw_records(site, topic, 2 * kEraSegmentRecords);
  if (!send(site, {.records = records}).empty()) return true;
  const EraRecord last = ledger().at(*records.rbegin());
  const base::TopicPartition id{base::TopicName(topic), last.partition};
  if (!person_->commit(site, "purger", {id, last.offset}) || !world_->run_for(up_to(rng(), 3s)) ||
      !person_->commit(site, "purger", {id, last.offset + 1})) {
    return false;
  }
  person_->trim(site, id, last.offset + 1, ledger().in_log(site.history, topic));
  return write(site, topic);
}

bool EraLoad::begin_billing(EraSite& site) {
  RegionSettings settings = small_segments();
  settings.emplace_back(kEraTierKey, "true");
  settings.emplace_back(kEraLocalKey, "1");
  for (const char* name : {kEraOrders, kEraInvoices}) {
    const client::NewTopic topic{
        .name = base::TopicName(name), .partitions = 1, .configs = settings};
    if (!person_->create_topic(site, topic)) return false;
  }
  return bill(site);
}

bool EraLoad::bill(EraSite& site) {
  const RecordSet order = draw_records(site, kEraOrders, 1);
  const RecordSet invoices = draw_records(site, kEraInvoices, 2);
  if (!send(site, {.records = order}).empty() || !send(site, {.records = invoices}).empty()) {
    return true;
  }
  person_->rules().add_bill(*order.begin(), invoices);
  const base::TopicPartition id{base::TopicName(kEraOrders), base::PartitionIndex(0)};
  return person_->commit(site, kEraBilling, {id, ledger().at(*order.begin()).offset + 1});
}

bool EraLoad::switch_tier(EraSite& site, const std::string& topic) {
  ledger().ever_untiered.insert(topic);
  if (!has_tier(site, topic)) return person_->set(site, topic, {{kEraTierKey, "true"}});
  const std::string consent = "remote.log.delete.on.disable";
  if (!person_->set(site, topic, {{kEraTierKey, "false"}, {consent, "true"}})) return false;
  ledger().empty_store(site.history, topic);
  if (rng().chance(1, 2) && !person_->set(site, topic, {{consent, std::nullopt}})) return false;
  return rng().chance(2, 3) || switch_tier(site, topic);
}

bool EraLoad::switch_policy(EraSite& site, const std::string& topic) {
  const bool was_compacted = compacts(site, topic);
  const char* local = was_compacted ? one_of(rng(), {"1", "-2"}) : "-2";
  if (!person_->set(site, topic,
                    {{"cleanup.policy", was_compacted ? "delete" : "compact"},
                     {"retention.bytes", "-1"},
                     {kEraLocalKey, local}})) {
    return false;
  }
  apply_settings(site, topic, ledger().in_log(site.history, topic));
  return true;
}

bool EraLoad::switch_retention(EraSite& site, const std::string& topic) {
  const char* bytes = keeps_little(site, topic) ? "-1" : kEraShortRetention;
  if (!person_->set(site, topic, {{"retention.bytes", bytes}})) return false;
  apply_settings(site, topic, ledger().in_log(site.history, topic));
  return true;
}

// --- The mirror

bool EraLoad::begin_mirror(EraSite& original) {
  source_ = &world_->add_stranger("source", nullptr);
  RegionSettings settings = small_segments();
  if (rng().chance(1, 3)) settings.emplace_back("retention.bytes", kEraShortRetention);
  if (!world_->start(*source_) ||
      !person_->create_topic(
          *source_, {.name = base::TopicName(kEraMirror), .partitions = 1, .configs = settings})) {
    return false;
  }
  const auto create =
      new_link(kEraLink, source_->machines(), {{"mode", "mirror"}, {"topics", kEraMirror}});
  if (!person_->command_link(original, create) || !person_->resume_link(original)) return false;
  const auto absent = [&] {
    return original.image()->topic(kEraMirror) == nullptr ? "absent" : "";
  };
  world_->mark("tiered mirror");
  return world_->await(absent, "the mirror is not created") &&
         person_->set(original, kEraMirror, {{kEraTierKey, "true"}, {kEraLocalKey, "1"}}) &&
         write(*source_, kEraMirror);
}

bool EraLoad::step_at_source() {
  const std::uint64_t drawn = rng().below(6);
  if (drawn < 2) return transact(*source_, nullptr);
  if (drawn == 2 && !(switch_retention(*source_, kEraMirror) && world_->run_for(3s))) return false;
  if (drawn == 3 && !(switch_policy(*source_, kEraMirror) && world_->run_for(3s))) return false;
  return write(*source_, kEraMirror);
}

}  // namespace moldau::sim
