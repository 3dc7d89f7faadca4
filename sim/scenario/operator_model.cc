#include "sim/scenario/operator_model.h"

#include <algorithm>
#include <utility>

#include <fmt/core.h>

namespace moldau::sim {
namespace {

// Side topics and conflict topics have the name of their topic, a dot, and more.
bool is_derived_name(const std::string& name) { return name.contains('.'); }

std::string record_text(const SeenRecord& one) {
  return fmt::format("{} (partition {}, offset {})", one.value, one.partition, one.offset);
}

std::string circle_of_mirrors(const RegionsView& view, const TopicAt& place) {
  std::size_t at = place.region;
  for (std::size_t hops = 0; hops < kRegions; ++hops) {
    const auto link = std::ranges::find_if(view.links, [&](const auto& one) {
      const SeenCopy* told = view.copy(one.first, place.topic);
      return one.first.into == at && !one.second.merges && !one.second.paused && told != nullptr &&
             told->is_current();
    });
    if (link == view.links.end()) return "";
    at = link->first.from;
  }
  return "circle: " + place.text() + " is a mirror of mirrors of each other, and no link says so";
}

}  // namespace

// --- What the operator did

OperatorModel::Life& OperatorModel::life_of(const RegionsView& view, const TopicAt& place) {
  Life& known = lives_[view.topics.at(place).id];
  known.place = place;
  return known;
}

void OperatorModel::wrote(const RegionsView& view, const TopicAt& place,
                          const std::vector<SentRecord>& sent) {
  Life& home = life_of(view, place);
  for (const SentRecord& one : sent) {
    origins_[one.record.value] = {place, view.topics.at(place).id, ++stamp_, home.residency};
    if (!one.acknowledged) continue;
    ++acknowledged_;
    home.held[one.record.value] = one.record;
    home.written.push_back(one);
  }
}

void OperatorModel::trimmed(const RegionsView& view, const TopicAt& place, std::size_t partition,
                            std::int64_t upto) {
  Life& known = life_of(view, place);
  // This includes a record that compaction has removed for the sake of a later one.
  std::erase_if(known.held, [&](const auto& one) {
    return one.second.partition == partition && one.second.offset < upto &&
           holds(view.topics.at(place), place.topic, one.second);
  });
  for (const SeenRecord& one : view.topics.at(place).records) {
    if (one.partition != partition || one.offset >= upto) continue;
    known.held.erase(one.value);
    known.trimmed.push_back(one);
    destroyed_.insert(one.value);
  }
}

void OperatorModel::deleted(const RegionsView& view, const TopicAt& place) {
  Life& known = life_of(view, place);
  const SeenTopic& seen = view.topics.at(place);
  known.held.clear();
  known.deleted_as_writer = rehearsing_.erase(place) == 0 && seen.writable;
  for (const SeenRecord& one : seen.records) {
    destroyed_.insert(one.value);
    if (!one.imported) known.deleted_with.insert(one.value);
  }
}

void OperatorModel::undeleted(const TopicAt& place) {
  for (auto& [id, known] : lives_) {
    if (known.place == place) known.deleted_as_writer = false;
  }
}

void OperatorModel::harmed(const RegionsView& view, std::size_t region) {
  for (auto& [id, known] : lives_) {
    if (known.place.region != region) continue;
    for (const auto& [value, record] : known.held) destroyed_.insert(value);
    known.held.clear();
    known.written.clear();
    forget_following(known.place.topic);
  }
  for (const auto& [place, seen] : view.topics) {
    if (place.region != region) continue;
    for (const SeenRecord& one : seen.records) destroyed_.insert(one.value);
    allowed_.insert(place);
  }
}

void OperatorModel::restored(const RegionsView& view, std::size_t region) {
  harmed(view, region);
  for (auto& [id, known] : lives_) {
    if (known.place.region == region) {
      known.deleted_as_writer = false;
      known.restored = true;
    }
    // The backup may have other links and rules, and be of a time when the region was the writer.
    const TopicAt place{region, known.place.topic};
    allowed_.insert(place);
    promoted(place, false);
    changed_residency(place.topic);
  }
}

void OperatorModel::forked(const TopicAt& place, const std::string& from) {
  allowed_.insert(place);
  if (compacted_.contains(from)) compacted_.insert(place.topic);
  // The fork has a rule of its own, which may be lifted.
  changed_residency(from);
}

void OperatorModel::changed_residency(const std::string& topic) {
  for (auto& [value, origin] : origins_) {
    if (origin.place.topic == topic) origin.residency.clear();
  }
  for (auto& [id, known] : lives_) {
    if (known.place.topic == topic) known.residency.clear();
  }
}

void OperatorModel::allowed(std::size_t region, const TopicSet& topics) {
  for (const std::string& name : topics) allowed_.insert({region, name});
}

void OperatorModel::promoted(const TopicAt& place, bool done) {
  promoted_[place] = ++stamp_;
  rehearsing_.erase(place);
  if (!done) promoting_.insert(place);
  forget_following(place.topic);
}

void OperatorModel::rejoined(const TopicAt& place) {
  forget_following(place.topic);
  for (const auto& [id, known] : lives_) {
    for (const SeenRecord& one : known.trimmed) {
      if (known.place == place && one.imported) imported_again_.insert(one.value);
    }
  }
}

void OperatorModel::rehearsed(const TopicAt& place) {
  rehearsing_.insert(place);
  forget_following(place.topic);
}

void OperatorModel::forgot(const RegionsView& view, std::size_t region,
                           const std::string& cluster_id) {
  for (const auto& [place, seen] : view.topics) {
    // The fence of a switchover that is under way may have come after the view.
    const bool may_lift = seen.fence.starts_with(cluster_id) ||
                          std::ranges::count(promoting_, place.topic, &TopicAt::topic) > 0;
    if (place.region == region && may_lift) life_of(view, place).revoked_switchover = true;
  }
}

void OperatorModel::forget_following(const std::string& topic) {
  for (auto& [id, known] : lives_) {
    if (known.place.topic == topic) known.follows.clear();
  }
}

void OperatorModel::accept(const RegionsView& view) {
  for (const TopicAt& place : std::exchange(promoting_, {})) promoted_[place] = ++stamp_;
  allowed_.clear();
  for (const auto& [place, seen] : view.topics) {
    Life& known = life_of(view, place);
    std::set<std::size_t> filled;
    for (const auto& [value, record] : known.held) filled.insert(record.partition);
    known.held.clear();
    known.came_trimmed.clear();
    for (const SeenRecord& one : seen.records) {
      known.held[one.value] = one;
      if (!seen.writable && !filled.contains(one.partition) && destroyed_.contains(one.value))
        known.came_trimmed.insert(one.value);
    }
    known.residency = seen.residency;
    known.writable = seen.writable;
    if (seen.locked || !seen.holds.empty()) protected_[place] = seen;
  }
  for (const auto& [route, link] : view.links) {
    if (link.paused) continue;
    allowed(route.into, link.pattern);
    for (const auto& [name, told] : link.topics) {
      const SeenTopic* source = view.topic(route.from, name);
      if (!told.is_current() || source == nullptr || !view.topic(route.into, name)) continue;
      Life& known = life_of(view, {route.into, name});
      // A mirror has one source at a time.
      if (!link.merges && !known.follows.contains(source->id)) known.follows.clear();
      known.follows.try_emplace(source->id, ++stamp_);
      if (!link.merges && source->writable) known.mirrored_writer[route.from] = stamp_;
    }
  }
}

// --- What the model knows

const OperatorModel::Life& OperatorModel::life(const SeenTopic& topic) const {
  static const Life unknown;
  const auto found = lives_.find(topic.id);
  return found == lives_.end() ? unknown : found->second;
}

OperatorModel::Stamp OperatorModel::promoted_at(const TopicAt& place) const {
  if (promoting_.contains(place)) return stamp_ + 1;
  const auto found = promoted_.find(place);
  return found == promoted_.end() ? 0 : found->second;
}

// A promotion that the topic has mirrored belongs to its past. Any other may win, by its clock.
bool OperatorModel::may_have_successor(const Life& known) const {
  for (std::size_t region = 0; region < kRegions; ++region) {
    const auto mirrored = known.mirrored_writer.find(region);
    const Stamp past = mirrored == known.mirrored_writer.end() ? 0 : mirrored->second;
    if (region != known.place.region && promoted_at({region, known.place.topic}) > past)
      return true;
  }
  return known.restored;
}

// In a table another value of the key may stand in for the record.
bool OperatorModel::holds(const SeenTopic& topic, const std::string& name,
                          const SeenRecord& record) const {
  if (topic.has(record.value)) return true;
  return compacted_.contains(name) &&
         (!record.committed || std::ranges::any_of(topic.records, [&](const SeenRecord& one) {
           return one.key == record.key && (topic.merged || one.offset > record.offset);
         }));
}

bool OperatorModel::follows(const SeenTopic& copy, const SeenTopic& source) const {
  return life(copy).follows.contains(source.id);
}

std::int64_t OperatorModel::end_at(const SeenTopic& topic, std::size_t partition,
                                   base::Instant time) const {
  std::int64_t end = 0;
  for (const SentRecord& one : life(topic).written) {
    if (one.record.partition != partition || one.acknowledged >= time) continue;
    if (topic.has(one.record.value)) end = std::max(end, one.record.offset + 1);
  }
  return end;
}

std::string OperatorModel::trimmed_from(const SeenTopic& copy, const SeenTopic& source) const {
  const std::map<std::string, std::string> table = source.table();
  for (const SeenRecord& one : life(copy).trimmed) {
    if (!one.committed || !source.has(one.value) || copy.has(one.value)) continue;
    const auto last = table.find(one.key);
    if (!copy.compacted ||
        (last != table.end() && last->second == one.value && !copy.table().contains(one.key))) {
      return record_text(one);
    }
  }
  return "";
}

std::string OperatorModel::lack(const SeenTopic& source, const SeenTopic& copy,
                                const std::string& name, const SeenCopy& told, bool merges) const {
  std::vector<SeenRecord> owed = source.records;
  if (follows(copy, source)) {
    // What the source has deleted since then was either copied, or its loss is reported.
    for (const SeenRecord& one : life(source).trimmed) {
      if (origins_.at(one.value).stamp > life(copy).follows.at(source.id)) owed.push_back(one);
    }
  }
  const auto is_this_topic = [&](const auto& promotion) { return promotion.first.topic == name; };
  for (const SeenRecord& one : owed) {
    if (holds(copy, name, one) || told.has_skipped(one)) continue;
    const auto& dropped = life(copy).trimmed;
    // A trim also takes the record for whose sake compaction has removed this one.
    const auto stood_for_it = [&](const SeenRecord& own) {
      return own.value == one.value || (compacted_.contains(name) && own.key == one.key &&
                                        own.partition == one.partition && own.offset > one.offset);
    };
    if (std::ranges::any_of(dropped, stood_for_it)) continue;
    if (one.partition >= copy.logs.size()) {
      // A partition that the copy does not have yet begins where the source's does.
      if (!source.has(one.value)) continue;
    } else if (!merges && one.offset < copy.logs[one.partition].start && !copy.writable &&
               (promoted_.contains(life(copy).place) ||
                (std::ranges::any_of(promoted_, is_this_topic) &&
                 destroyed_.contains(one.value)))) {
      // A topic keeps its log start when it fails back: a former writer, or a mirror that has begun
      // behind a trim. `link verify` tells of the rest.
      continue;
    } else if (merges) {
      if (one.imported || !one.committed || one.offset >= source.logs[one.partition].stable) {
        continue;
      }
    }
    return "it lacks " + record_text(one);
  }
  return "";
}

std::string OperatorModel::conflict(const SeenTopic& source, const SeenTopic& copy,
                                    const std::string& name) const {
  for (const SeenRecord& one : copy.records) {
    if (one.partition >= source.logs.size()) return "its source lacks " + record_text(one);
    if (one.offset < source.logs[one.partition].start) continue;
    const auto there = std::ranges::find_if(source.records, [&](const SeenRecord& other) {
      return other.partition == one.partition && other.offset == one.offset;
    });
    if (there == source.records.end()) {
      // A source that is a mirror may have skipped what this one has from elsewhere.
      const bool hole =
          destroyed_.contains(one.value) && one.offset < source.logs[one.partition].end;
      if (source.has(one.value) || (!hole && !holds(source, name, one))) {
        return "its source lacks " + record_text(one);
      }
    } else if (there->value != one.value) {
      return fmt::format("it has {} where its source has {}", record_text(one), there->value);
    }
  }
  return "";
}

// --- The rules

std::string OperatorModel::vanished(const RegionsView& view) const {
  for (const auto& [id, known] : lives_) {
    const std::string& name = known.place.topic;
    const SeenTopic* now = view.topic(known.place.region, name);
    for (const auto& [value, record] : known.held) {
      if (now != nullptr && now->id == id && holds(*now, name, record)) continue;
      // A new mirror gets the whole batch in which its source's log begins, and trims it later.
      if (now != nullptr && (!now->writable || known.came_trimmed.contains(value)) &&
          destroyed_.contains(value) && record.partition < now->logs.size() &&
          record.offset < now->logs[record.partition].start) {
        continue;
      }
      // A table that fails back is copied afresh, so its source has the rest, or has set it aside.
      const bool afresh = now != nullptr && compacted_.contains(name);
      const bool kept = std::ranges::any_of(view.topics, [&](const auto& other) {
        const auto& [place, seen] = other;
        if (place.topic == name) return afresh && holds(seen, name, record);
        return (afresh || place.region == known.place.region) &&
               place.topic.starts_with(name + ".") && holds(seen, name, record);
      });
      if (kept || (afresh && destroyed_.contains(value))) continue;
      return fmt::format("vanished: {} had {}, and no side topic has it", known.place.text(),
                         record_text(record));
    }
  }
  return "";
}

std::string OperatorModel::misplaced(const RegionsView& view, const TopicAt& place) const {
  const SeenTopic& seen = view.topics.at(place);
  std::set<std::string> values;
  for (const SeenRecord& one : seen.records) {
    const auto origin = origins_.find(one.value);
    if (origin == origins_.end()) return "stray: nobody has written " + record_text(one);
    const std::string& rule = origin->second.residency;
    if (!rule.empty() && !rule.contains(kRegionNames.at(place.region))) {
      return fmt::format("abroad: {} has {}, which is for {}", place.text(), one.value, rule);
    }
    if (is_derived_name(place.topic)) continue;
    if (!values.insert(one.value).second && !compacted_.contains(place.topic) &&
        !imported_again_.contains(one.value)) {
      return fmt::format("twice: {} has {} again", place.text(), record_text(one));
    }
    if (origin->second.topic_id != seen.id && !allowed_.contains(place) &&
        !life(seen).held.contains(one.value)) {
      return fmt::format("unwanted: {} has got {}, although no link was to copy it", place.text(),
                         record_text(one));
    }
  }
  return "";
}

std::string OperatorModel::gave_way(const RegionsView& view, const TopicAt& place) const {
  const SeenTopic& seen = view.topics.at(place);
  const Life& known = life(seen);
  if (seen.writable || !known.writable || may_have_successor(known)) return "";
  return "gave way: " + place.text() + " takes no writes, although nobody was to take it over";
}

std::string OperatorModel::unprotected(const RegionsView& view, const TopicAt& place) const {
  const SeenTopic& seen = view.topics.at(place);
  const auto before = protected_.find({place.region, place.topic.substr(0, place.topic.find('.'))});
  if (before == protected_.end()) return "";
  if (!is_derived_name(place.topic) && !seen.keeps_protection_of(before->second)) {
    return "protection: " + place.text() + " has lost a hold, or its locked minimum has changed";
  }
  const bool is_new_tail = place.topic.contains(".diverged-") && !lives_.contains(seen.id);
  if (is_new_tail && !seen.holds.contains(before->second.holds)) {
    return "protection: " + place.text() + " lacks the holds of the topic whose records it has";
  }
  return "";
}

std::string OperatorModel::came_back(const RegionsView& view, const TopicAt& place) const {
  for (const SeenRecord& one : view.topics.at(place).records) {
    const Origin& origin = origins_.at(one.value);
    // A fork in another region has the same values, and is another topic.
    for (const auto& [id, former] : lives_) {
      if (former.place == place && former.deleted_as_writer && !one.imported &&
          origin.place.topic == place.topic && former.deleted_with.contains(one.value) &&
          !may_have_successor(former)) {
        return "came back: " + place.text() + " was deleted with " + record_text(one);
      }
    }
    const Life& home = lives_.at(origin.topic_id);
    if (origin.place != place || !home.deleted_as_writer || one.imported) continue;
    // Who has taken the topic over has a history of its own, which may be mirrored.
    const bool taken = std::ranges::any_of(promoted_, [&](const auto& other) {
      return other.first.topic == place.topic && promoted_at(other.first) > origin.stamp;
    });
    if (!taken) return "came back: " + place.text() + " was deleted with " + record_text(one);
  }
  return "";
}

std::string OperatorModel::wrong_copy(const RegionsView& view, LinkRoute route,
                                      const std::string& name) const {
  const SeenTopic* source = view.topic(route.from, name);
  const SeenTopic* copy = view.topic(route.into, name);
  if (source == nullptr || copy == nullptr) return "one of them has no such topic";
  const bool merges = view.links.at(route).merges;
  std::string wrong = lack(*source, *copy, name, *view.copy(route, name), merges);
  if (!wrong.empty()) return wrong;
  if (merges) return tables_differ(view, route, name);
  if (copy->writable) return "it takes writes";
  if (!copy->holds.contains(source->holds)) return "it lacks a hold of its source";
  // A mirror that is restored has forgotten its switchover, and must not lift that fence.
  if (source->is_fenced_for(*copy) && !life(*copy).restored)
    return "its source is still fenced for it";
  const SeenTopic* third = view.topic(kRegions - route.from - route.into, name);
  if (third != nullptr && third->writable && source->is_fenced_for(*third)) {
    return "its source is fenced for a writer whose records it does not get";
  }
  if (copy->logs.size() < source->logs.size()) return "it has too few partitions";
  for (std::size_t i = 0; i < source->logs.size(); ++i) {
    if (copy->logs[i].end == source->logs[i].end) continue;
    return fmt::format("partition {} ends at {}, and its source at {}", i, copy->logs[i].end,
                       source->logs[i].end);
  }
  return conflict(*source, *copy, name);
}

std::string OperatorModel::tables_differ(const RegionsView& view, LinkRoute route,
                                         const std::string& name) const {
  const LinkRoute back{.into = route.from, .from = route.into};
  const SeenCopy* told = view.copy(back, name);
  const SeenTopic& own = *view.topic(route.into, name);
  if (!own.compacted || told == nullptr || !told->is_current() || !view.links.at(back).merges ||
      view.links.at(back).paused) {
    return "";
  }
  const SeenTopic& peer = *view.topic(route.from, name);
  auto theirs = peer.table();
  for (const auto& [key, value] : own.table()) {
    const std::string& other = theirs[key];
    if (other == value || destroyed_.contains(value) || destroyed_.contains(other)) continue;
    if (own.awaits_transaction(value) || peer.awaits_transaction(other)) continue;
    return fmt::format("its table has {} for {}, and its peer's \"{}\"", value, key, other);
  }
  return "";
}

std::string OperatorModel::two_writers(const RegionsView& view, LinkRoute route,
                                       const std::string& name) const {
  const SeenTopic* own = view.topic(route.into, name);
  const SeenTopic* theirs = view.topic(route.from, name);
  if (own == nullptr || theirs == nullptr || !own->writable || !theirs->writable) return "";
  // Every region writes a merged topic.
  if (own->merged || theirs->merged) return "";
  const TopicAt here{route.into, name};
  // A source that refuses the link by its rule tells nothing of its lineage.
  const bool met =
      theirs->residency.empty() || theirs->residency.contains(kRegionNames.at(route.into));
  const bool stays = rehearsing_.contains(here) || rehearsing_.contains({route.from, name}) ||
                     life(*own).revoked_switchover;
  for (const SeenRecord& one : theirs->records) {
    const Origin& origin = origins_.at(one.value);
    if (one.imported || origin.place.topic != name || !own->has(one.value)) continue;
    // The other one has copied what this one wrote, and has been promoted since; this one has not.
    if (met && !stays && origin.topic_id == own->id && promoted_at(here) < origin.stamp) {
      return "two writers: " + here.text() + " takes writes, although it has met its successor";
    }
    if (view.copy(route, name)->problem.empty()) {
      return fmt::format("two writers: both take writes after {}, and {} does not say so",
                         one.value, route.text());
    }
  }
  return "";
}

std::string OperatorModel::judge(const RegionsView& view) const {
  if (std::string wrong = vanished(view); !wrong.empty()) return wrong;
  for (const auto& [place, seen] : view.topics) {
    if (std::string wrong = misplaced(view, place); !wrong.empty()) return wrong;
    if (std::string wrong = came_back(view, place); !wrong.empty()) return wrong;
    if (std::string wrong = circle_of_mirrors(view, place); !wrong.empty()) return wrong;
    if (std::string wrong = gave_way(view, place); !wrong.empty()) return wrong;
    if (std::string wrong = unprotected(view, place); !wrong.empty()) return wrong;
  }
  for (const auto& [route, link] : view.links) {
    for (const auto& [name, told] : link.topics) {
      if (link.paused || !link.pattern.contains(name)) continue;
      std::string wrong = told.is_current() ? wrong_copy(view, route, name) : "";
      if (!wrong.empty()) {
        return fmt::format("wrong copy: {} says that {} is {} without lag, but {}", route.text(),
                           name, told.state, wrong);
      }
      if (!link.merges) wrong = two_writers(view, route, name);
      if (!wrong.empty()) return wrong;
    }
  }
  return "";
}

}  // namespace moldau::sim
