// The state and the lag of links, topics and partitions; where the copies of topics lie.
#include "links/description.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/number_text.h"
#include "config/protection.h"
#include "config/residency.h"
#include "links/link_keys.h"
#include "links/plan.h"
#include "links/promotion_record.h"
#include "links/settings_plan.h"
#include "links/stops.h"
#include "links/succession.h"
#include "links/unreadable.h"
#include "wire/link_commands.h"

namespace moldau::links {
namespace {

namespace word = wire::link_word;
using ToldLink = wire::DescribeLinksResponse::Link;
using ToldTopic = wire::DescribeLinksResponse::Topic;
using ToldPartition = wire::DescribeLinksResponse::Partition;

// A link without lag hears that from its source twice a second.
constexpr std::int64_t kHeardLatelyMs = 2'000;

// A sum is not known when one of its parts is not.
template <class Whole, class Part>
void add_lag(Whole& whole, const Part& part) {
  const bool known = whole.lag_records >= 0 && part.lag_records >= 0;
  whole.lag_records = known ? whole.lag_records + part.lag_records : -1;
  whole.lag_ms = std::max(whole.lag_ms, part.lag_ms);
}

std::string_view word_of(const LocalTopic& topic, bool merges) {
  switch (topic.state()) {
    case config::LinkState::kOpen:
      return merges ? word::kMerging : word::kPromoted;
    case config::LinkState::kMirror:
      return word::kMirroring;
    case config::LinkState::kDraining:
      return word::kDraining;
    case config::LinkState::kSealing:
    case config::LinkState::kClosing:
      return word::kPromoting;
    case config::LinkState::kFenced:
      return word::kStandby;
    case config::LinkState::kSaving:
    case config::LinkState::kRewinding:
      return word::kFailingBack;
  }
  return word::kStandby;
}

std::string other_mode_text(const LocalTopic& topic, const std::string& link) {
  const std::string why =
      "An earlier link of this name has copied it in the other mode, so this one does not. ";
  const std::string which = " --topic " + topic.name();
  if (const std::optional<Peer> peer = topic.peer(link)) {
    return why + "If that is for good, run: moldau link forget " + peer->cluster_id + which;
  }
  return why + "It stays read-only until you delete it, or run: moldau link failover " + link +
         which;
}

// Empty unless the topic is a mirror that is cut off from the writer.
std::string stale_text(const LocalTopic& topic) {
  const std::string& fencer = topic.stored().mirror.moved_to;
  if (fencer.empty() || !config::is_copying(topic.state())) return {};
  return "The writer has moved, or was about to: cluster " + fencer +
         " has fenced the former writer, so this mirror gets no new records. Give the former "
         "writer a link from the present one, or change this link's --source. If no cluster has "
         "taken over or is switching over, lift the fence with moldau link forget.";
}

class LinkTeller {
 public:
  LinkTeller(const metadata::Image& image, const LinkSpec& link, const Reports& reports,
             const EndsByTopic& fresh)
      : link_(&link), reports_(&reports), fresh_(&fresh) {
    for (const LocalTopic& topic : linked_topics(image)) {
      const std::optional<TailOf> mark = tail_of(topic.settings());
      if (!mark) continue;
      std::string& newest = side_topics_[mark->id];
      if (topic.name().size() >= newest.size()) newest = topic.name();
    }
  }

  [[nodiscard]] ToldTopic tell(const LocalTopic& topic, const TopicNote* note) const {
    ToldTopic told;
    told.name = topic.topic().name;
    // The link may have been created again in the other mode.
    const bool is_refused = topic.state() == config::LinkState::kOpen && note != nullptr &&
                            note->state == word::kRefused;
    const bool merges = topic.link() != link_->name ||
                        (link_->merges() && (is_refused || topic.peer(link_->name).has_value()));
    told.state = word_of(topic, merges);
    // A producer that came to such a leader would get an error that ends it.
    if (told.state == word::kPromoted && reports_->lag_behind(topic)) told.state = word::kPromoting;
    const bool pulls = merges || config::is_copying(topic.state());
    told.problem = stale_text(topic);
    const bool stale = !told.problem.empty();
    if (stale) told.state = word::kStopped;
    for (std::size_t i = 0; i < topic.partitions(); ++i) {
      const PullReport* pull = pull_of(reports_->of(topic, i), link_->name);
      ToldPartition& partition = told.partitions.emplace_back();
      partition.partition = base::PartitionIndex(static_cast<std::int32_t>(i));
      // A link that merges asks for last stable offsets, by which a mirror's loss looks too small.
      if (merges || !link_->merges()) find_source_end(partition, topic, pull, note);
      if (told.state == word::kPromoting && told.problem.empty() &&
          reports_->of(topic, i) == nullptr) {
        told.problem =
            "Partition " + std::to_string(i) +
            ": no leader in this cluster has told its end. Start the brokers of its replicas. "
            "If a restarted leader will stay alone, lower min.insync.replicas.";
      }
      if (!pulls) continue;
      find_lag(partition, pull);
      // A source that has lost records may have grown to the same end.
      if (pull != nullptr && pull->unproved && partition.lag_records == 0 && !link_->paused()) {
        partition.lag_records = -1;
      }
      if (stale) partition.lag_records = -1;
      add_lag(told, partition);
      if (pull == nullptr || pull->problem.empty() || told.state == word::kStopped) continue;
      if (pull->stopped) told.state = word::kStopped;
      if (pull->stopped || told.problem.empty()) {
        told.problem = "Partition " + std::to_string(i) + ": " + pull->problem;
      }
    }
    told.damaged_partition = first_damaged(*reports_, topic);
    describe_stops(told, topic, link_->name);
    if (told.state == word::kPromoted) tell_boundary(told, topic);
    const auto side = side_topics_.find(topic.id());
    if (side != side_topics_.end()) told.side_topic = side->second;
    if (std::string problem = unreadable_problem(topic); !problem.empty()) {
      told.state = word::kStopped;
      told.problem = std::move(problem);
      return told;
    }
    if (pulls && !link_->settings.empty() && merges != link_->merges()) {
      told.state = word::kRefused;
      told.problem = other_mode_text(topic, link_->name);
      if (note == nullptr || note->state != word::kRefused) return told;
    }
    // The manager knows the cause where a leader sees only an error code.
    if (note == nullptr || note->problem.empty()) return told;
    // Another note is from before the promotion.
    if (told.state == word::kPromoted && note->state != word::kPromoted) return told;
    const bool ends = note->state == word::kStopped || note->state == word::kRefused;
    if (ends || told.state != word::kStopped) told.problem = note->problem;
    if (ends && pulls) told.state = note->state;
    return told;
  }

 private:
  // The newest that anybody has heard.
  void find_source_end(ToldPartition& told, const LocalTopic& topic, const PullReport* pull,
                       const TopicNote* note) const {
    const auto index = static_cast<std::size_t>(told.partition.value());
    const auto offer = [&](base::Offset end, std::int64_t age_ms) {
      if (end < base::Offset(0)) return;
      if (told.source_end >= base::Offset(0) && told.source_end_age_ms <= age_ms) return;
      told.source_end = end;
      told.source_end_age_ms = age_ms;
    };
    const auto fresh = fresh_->find(topic.topic().name);
    if (fresh != fresh_->end() && index < fresh->second.size()) offer(fresh->second[index], 0);
    if (pull != nullptr) offer(pull->source_end, pull->source_end_age_ms);
    if (note != nullptr && index < note->source_ends.size()) {
      offer(note->source_ends[index], note->source_ends_age_ms);
    }
  }

  static void find_lag(ToldPartition& told, const PullReport* pull) {
    if (pull == nullptr) return;
    told.position = pull->position;
    told.lag_ms = pull->behind_ms;
    if (told.position < base::Offset(0) || told.source_end < base::Offset(0)) return;
    told.lag_records = std::max<std::int64_t>(told.source_end - told.position, 0);
    if (told.lag_records > 0) return;
    // A source that is silent may have anything by now.
    if (told.source_end_age_ms < kHeardLatelyMs) {
      told.lag_ms = 0;
    } else {
      told.lag_records = -1;
    }
  }

  static void tell_boundary(ToldTopic& told, const LocalTopic& topic) {
    const Offsets& ends = topic.stored().history.ends;
    for (std::size_t i = 0; i < ends.size() && i < told.partitions.size(); ++i) {
      told.partitions[i].position = ends[i];
    }
    told.aborted_transactions =
        static_cast<std::int32_t>(topic.stored().history.aborted.value_or(0));
  }

  const LinkSpec* link_;
  const Reports* reports_;
  const EndsByTopic* fresh_;
  std::map<base::TopicId, std::string> side_topics_;  // by the topic whose tail they hold
};

std::string security_of(const LinkSpec& link) {
  std::string_view mechanism = link.get(wire::link_setting::kMechanism);
  if (mechanism.empty()) mechanism = link.get(wire::link_setting::kMechanisms);
  std::string text = link.is_on(wire::link_setting::kTls) ? "TLS" : "plaintext";
  if (!mechanism.empty()) text += ", " + std::string(mechanism);
  const std::string key(key_id_of(link));
  return key.empty() ? text : text + ", credentials encrypted with key " + key;
}

void tell_access(ToldLink& told, const LinkSpec& link, const LinkNote* note) {
  for (const metadata::AccessKind kind : kAccessKinds) {
    if (!link.copies(kind)) continue;
    auto& access = told.access.emplace_back();
    access.kind = name_of(kind);
    access.copied = -1;
    if (note == nullptr) continue;
    for (const auto& noted : note->access) {
      if (noted.kind != access.kind) continue;
      access.copied = noted.copied;
      access.problem = noted.problem;
      access.waits = noted.waits;
      access.conflict_count = noted.conflict_count;
      access.conflicts = noted.conflicts;
      access.revoked = noted.revoked;
    }
  }
}

// Many problems advise to delete or replace the topic.
void tell_protection(ToldTopic& told, const metadata::Image& image) {
  const bool halted = told.state == word::kStopped || told.state == word::kRefused ||
                      told.problem.starts_with(kTwoWriters);
  if (!halted || told.problem.empty()) return;
  const config::Values& settings = image.configs(metadata::ResourceType::kTopic, told.name.view());
  if (!config::protection_of(settings).is_protected()) return;
  told.problem +=
      " (This cluster refuses to delete the topic while it has a hold or a minimum; see: moldau "
      "topic describe " +
      told.name.value() + ")";
}

void sum_up(ToldLink& told, const LinkSpec& link, const LinkNote* note) {
  std::size_t copied = 0;
  const ToldTopic* halted = nullptr;
  bool stopped = false;
  for (const ToldTopic& topic : told.topics) {
    const bool ends = topic.state == word::kStopped || topic.state == word::kRefused;
    const bool grows = topic.problem.contains(kKeepsAllRecords);
    const bool split = topic.problem.starts_with(kTwoWriters);
    if ((ends || grows || split || topic.late_records > 0) && halted == nullptr) halted = &topic;
    stopped = stopped || topic.state == word::kStopped;
    if (!ends) ++copied;
    add_lag(told, topic);
  }
  if (note != nullptr) told.problem = note->problem;
  if (link.settings.empty()) {
    told.state = word::kDeleted;
  } else if (link.paused()) {
    told.state = word::kPaused;
  } else if (note == nullptr) {
    told.state = word::kStarting;
  } else if (!told.problem.empty()) {
    told.state = word::kRetrying;
  } else {
    told.state = stopped && copied == 0 ? word::kStopped : word::kRunning;
  }
  if (told.problem.empty() && halted != nullptr) {
    told.problem =
        "Topic " + halted->name.value() + " is " + halted->state + ". " + halted->problem;
  }
  for (const auto& access : told.access) {
    if (!told.problem.empty() || access.problem.empty() || link.paused()) continue;
    told.problem = access_trouble(access.kind, access.problem);
  }
}

}  // namespace

void report_if_stale(TopicNote& note, const LocalTopic& mirror) {
  if (stale_text(mirror).empty()) return;
  note.state = word::kStopped;
  note.problem = stale_text(mirror);
}

std::string access_trouble(const std::string& kind, const std::string& problem) {
  return "The " + kind + " of the source are not all copied. " + problem;
}

std::vector<LocalTopic> topics_of_link(const metadata::Image& image, std::string_view link) {
  std::vector<LocalTopic> topics = linked_topics(image);
  std::erase_if(topics, [&](const LocalTopic& topic) {
    return topic.link() != link && !has_peer(topic.settings(), link);
  });
  return topics;
}

ToldLink describe_link(const metadata::Image& image, const LinkSpec& link, const Reports& reports,
                       const EndsByTopic& fresh) {
  ToldLink told;
  told.name = link.name;
  told.mode = link.get(wire::link_setting::kMode);
  told.source = link.get(wire::link_setting::kSource);
  told.pattern = link.get(wire::link_setting::kTopics);
  told.groups = link.get(wire::link_setting::kGroups);
  told.bytes_per_second =
      base::parse_integer(link.get(wire::link_setting::kBytesPerSecond)).value_or(0);
  told.region = declared_region(link, image);
  told.security = security_of(link);
  const LinkNote* note = reports.note_of(link.name, link.get(kLinkIdSetting));
  std::map<base::TopicName, const TopicNote*> notes;
  if (note != nullptr) {
    told.source_cluster_id = note->source_cluster_id;
    for (const TopicNote& topic : note->topics) notes.emplace(topic.name, &topic);
  }
  const LinkTeller teller(image, link, reports, fresh);
  for (const LocalTopic& topic : topics_of_link(image, link.name)) {
    const auto noted = notes.extract(topic.topic().name);
    const TopicNote* of_topic = noted.empty() ? nullptr : noted.mapped();
    const auto ends = fresh.find(topic.topic().name);
    told.topics.push_back(teller.tell(topic, of_topic));
    describe_promotion(told.topics.back(), topic, of_topic,
                       ends == fresh.end() ? nullptr : &ends->second);
  }
  for (const auto& [name, noted] : notes) {
    ToldTopic& topic = told.topics.emplace_back();
    topic.name = name;
    // The manager is a step ahead of this broker's metadata.
    const bool begun = noted->state == word::kMerging || noted->state == word::kMirroring;
    topic.state = begun ? word::kStarting : noted->state;
    topic.problem = noted->problem;
    if (topic.state == word::kStarting) topic.lag_records = -1;
  }
  for (ToldTopic& topic : told.topics) tell_protection(topic, image);
  std::ranges::sort(told.topics, {}, &ToldTopic::name);
  if (note == nullptr && told.topics.empty()) told.lag_records = -1;
  tell_access(told, link, note);
  sum_up(told, link, note);
  return told;
}

std::vector<wire::DescribeLinksResponse::UnlinkedMirror> unlinked_mirrors(
    const metadata::Image& image) {
  std::set<std::string, std::less<>> names{std::string(kOwnCluster)};
  for (const LinkSpec& link : links_in(image)) names.insert(link.name);
  std::vector<wire::DescribeLinksResponse::UnlinkedMirror> mirrors;
  for (const LocalTopic& topic : linked_topics(image)) {
    if (!config::is_copying(topic.state()) || names.contains(topic.link())) continue;
    mirrors.push_back({.topic = topic.topic().name, .link = std::string(topic.link())});
  }
  return mirrors;
}

std::vector<wire::DescribeResidencyResponse::Topic> describe_copies(const metadata::Image& image,
                                                                    bool all_topics) {
  std::vector<wire::DescribeResidencyResponse::Topic> topics;
  for (const auto& [name, id] : image.topic_names()) {
    const LocalTopic topic(image, *image.topic(id));
    const config::Residency rule = config::Residency::of_topic(topic.settings());
    if (!all_topics && !rule.restricts()) continue;
    auto& told = topics.emplace_back();
    told.name = topic.topic().name;
    told.regions = rule.list();
    const auto add = [&](std::string_view kind, std::string place, std::string_view region,
                         std::size_t partitions) -> auto& {
      auto& copy = told.copies.emplace_back();
      copy.kind = kind;
      copy.place = std::move(place);
      copy.region = region;
      copy.partitions = static_cast<std::int32_t>(partitions);
      copy.allowed = rule.allows(region);
      return copy;
    };
    std::map<base::BrokerId, std::size_t> replicas;
    for (const auto& [index, partition] : topic.topic().partitions) {
      for (const base::BrokerId broker : partition.replicas) ++replicas[broker];
    }
    for (const auto& [holder, count] : replicas) {
      const metadata::BrokerRegistration* broker = image.broker(holder);
      add("replica", "broker " + std::to_string(holder.value()),
          broker == nullptr ? "" : config::region_of_rack(broker->rack), count);
    }
    for (const config::LinkReader& reader : config::link_readers_of(topic.settings())) {
      add(reader.merges ? "merge" : "mirror", "cluster " + reader.cluster_id, reader.region,
          topic.partitions())
          .link = reader.link;
    }
  }
  return topics;
}

}  // namespace moldau::links
