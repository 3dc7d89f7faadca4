#include "controller_server/admin_changes.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/secret.h"
#include "base/text.h"
#include "base/trace.h"
#include "config/era.h"
#include "config/lineage_settings.h"
#include "config/protection.h"
#include "config/residency.h"
#include "metadata/deletion_debts.h"
#include "metadata/fork_notes.h"
#include "metadata/letter_authors.h"
#include "metadata/mismatch.h"
#include "server/config_keys.h"

namespace moldau::broker {
namespace {

std::string created(const metadata::Topic& topic) {
  const std::size_t count = topic.partitions.size();
  return "created topic " + topic.name.value() + " with " + std::to_string(count) +
         (count == 1 ? " partition" : " partitions");
}

std::string owner_of(const wire::ConfigRecord& record) {
  const std::string& name = record.resource_name;
  if (record.resource_type == config::kLinkResourceType) return "link " + name;
  switch (static_cast<ConfigType>(record.resource_type)) {
    case ConfigType::kTopic:
      return "topic " + name;
    case ConfigType::kBroker:
      return name.empty() ? "all brokers" : "broker " + name;
    case ConfigType::kGroup:
      return "group " + name;
    case ConfigType::kClientMetrics:
      return "client metrics " + name;
    case ConfigType::kUnknown:
    case ConfigType::kBrokerLogger:
      break;
  }
  return "resource " + name;
}

constexpr std::size_t kValueCharactersMax = 200;

std::string new_value(const std::string& name, const std::string* value) {
  if (value == nullptr) return name + " removed";
  const bool whole = value->size() <= kValueCharactersMax;
  return name + "=" + value->substr(0, kValueCharactersMax) + (whole ? "" : "...");
}

// What brokers are told and do not act on each of them says by itself, also at its next start.
std::string effect_of(ConfigType type, const config::Key* key) {
  if (type == ConfigType::kBroker || key == nullptr || key->honoured()) return "";
  return " (without effect: " + std::string(key->no_effect) + ")";
}

std::string owner_of(const wire::ClientQuotaRecord& record) {
  return base::join(record.entity, ", ", [](const auto& part) {
    return part.entity_type + " " + part.entity_name.value_or("(default)");
  });
}

template <class Record>
std::string password_of(const Record& record) {
  return (record.mechanism == 1 ? "the SCRAM-SHA-256" : "the SCRAM-SHA-512") +
         (" password of user " + record.name);
}

// Empty unless the record lets a topic, or new topics, into further regions.
std::string loosened_rule(const wire::ConfigRecord& record, const metadata::Image& before) {
  const auto type = static_cast<ConfigType>(record.resource_type);
  const bool of_topic = type == ConfigType::kTopic && record.name == config::kResidencyKey;
  if (!of_topic && (type != ConfigType::kBroker || record.name != config::kDefaultResidencyKey)) {
    return "";
  }
  const config::Residency was(
      config::text_at(before.configs(type, record.resource_name), record.name));
  const config::Residency now(record.value.value_or(""));
  if (was.covers(now)) return "";
  const std::string rule = of_topic ? "the residency rule " + was.list() + " of " + owner_of(record)
                                    : "the default residency rule " + was.list();
  return now.restricts() ? "widened " + rule + " to " + now.list() : "lifted " + rule;
}

// The entry of the setting shows only the beginning of a long list, and not what has left it.
void add_changed_holds(const wire::ConfigRecord& record, const metadata::Image& before,
                       AdminChanges& changes) {
  const auto type = static_cast<ConfigType>(record.resource_type);
  if (type != ConfigType::kTopic || record.name != config::kHoldsKey) return;
  const auto was = config::protection_of(before.configs(type, record.resource_name)).holds;
  const auto now = config::split_list(record.value.value_or(""));
  for (const std::string& hold : was) {
    if (std::ranges::count(now, hold) == 0)
      changes.add("released the hold " + hold + " of " + owner_of(record));
  }
  for (const std::string& hold : now) {
    if (std::ranges::count(was, hold) == 0)
      changes.add("placed the hold " + hold + " on " + owner_of(record));
  }
}

// Records about the same thing follow each other, and make one change.
class ChangeReader {
 public:
  ChangeReader(const metadata::Image& before, const metadata::Image& after,
               const controller::LinkPolicy& links, AdminChanges first)
      : before_(&before), after_(&after), links_(&links), changes_(std::move(first)) {}

  void read(const wire::TopicRecord& record) { add(created(*after_->topic(record.topic_id))); }
  void read(const wire::PartitionRecord& record) {
    if (before_->topic(record.topic_id) == nullptr) return;  // told with the topic
    // A record for a partition that exists only raises its leader epoch.
    if (before_->partition({record.topic_id, record.partition_id}) != nullptr) return;
    const metadata::Topic& topic = *after_->topic(record.topic_id);
    if (topic.name.view() == kAuditTopic) warn(std::string(config::kAuditPartitionsWarning));
    add("gave topic " + topic.name.value() + " more partitions: it has " +
        std::to_string(topic.partitions.size()));
  }
  void read(const wire::RemoveTopicRecord& record) {
    add("deleted topic " + before_->topic(record.topic_id)->name.value());
  }
  void read(const wire::ConfigRecord& record) {
    static const std::string kHidden(base::kHidden);
    const auto type = static_cast<ConfigType>(record.resource_type);
    if (record.resource_type == config::kDeletionResourceType ||
        record.resource_type == metadata::kDeletedTopicResourceType ||
        record.resource_type == metadata::kForkNoteResourceType ||
        record.resource_type == metadata::kTierSwitchesResourceType) {
      return;  // told with the topic
    }
    if (record.resource_type == config::kEraResourceType) return;  // told by its job
    if (record.resource_type == metadata::kLetterAuthorsResourceType) {
      return add("changed who has ordered the dead letters of group " + record.resource_name,
                 new_value(record.name, record.value ? &*record.value : nullptr));
    }
    if (links_->is_progress(*before_, record)) return;
    for (const auto& mismatch :
         config::setting_mismatches(record.name, record.value.value_or(""))) {
      warn(mismatch.text());
    }
    const config::Key* key = find_config_key(type, record.name);
    const bool hidden = may_be_secret(type, record.name);
    const std::string* value = record.value ? hidden ? &kHidden : &*record.value : nullptr;
    const bool of_new_topic =
        type == ConfigType::kTopic && before_->topic(record.resource_name) == nullptr;
    add(of_new_topic ? created(*after_->topic(record.resource_name))
                     : "changed the settings of " + owner_of(record),
        new_value(record.name, value) + (record.value ? effect_of(type, key) : ""));
  }
  void read(const wire::ClientQuotaRecord& record) {
    const std::string value = base::format_line("{}", {record.value});
    const auto mismatch = metadata::quota_mismatch(metadata::quota_entity_of(record.entity));
    if (mismatch && !record.remove) warn(mismatch->text());
    add("changed the quotas of " + owner_of(record),
        new_value(record.key, record.remove ? nullptr : &value));
  }
  void read(const wire::AccessControlEntryRecord& record) {
    const metadata::Acl acl = metadata::acl_of(record);
    if (const auto mismatch = metadata::acl_mismatch(acl)) warn(mismatch->text());
    add("added the ACL: " + to_text(acl));
  }
  void read(const wire::RemoveAccessControlEntryRecord& record) {
    add("removed the ACL: " + to_text(metadata::acl_of(*before_->acls().find(record.id))));
  }
  void read(const wire::UserScramCredentialRecord& record) { add("set " + password_of(record)); }
  void read(const wire::RemoveUserScramCredentialRecord& record) {
    add("deleted " + password_of(record));
  }
  void read(const wire::DelegationTokenRecord& record) {
    const wire::DelegationTokenRecord* was = before_->tokens().find(record.token_id);
    const std::string token = " the delegation token " + record.token_id + " of " + record.owner;
    if (was != nullptr && was->unknown_tags.size() < record.unknown_tags.size()) {
      add("bound" + token + " to its PLAIN user");
    } else {
      add((was != nullptr ? "changed the expiry of" : "created") + token);
    }
  }
  void read(const wire::RemoveDelegationTokenRecord& record) {
    add("removed the delegation token " + record.token_id);
  }
  void read(const wire::FeatureLevelRecord& record) {
    add("set feature " + record.name + " to level " + std::to_string(record.feature_level));
  }
  void read(const wire::UnregisterBrokerRecord& record) {
    add("unregistered broker " + std::to_string(record.broker_id.value()));
  }
  void read(const wire::UnregisterControllerRecord& record) {
    add("unregistered controller " + std::to_string(record.controller_id.value()));
  }
  void read(const auto&) {}

  AdminChanges finish() {
    if (!change_.empty()) changes_.add(change_ + details_);
    return std::move(changes_);
  }

 private:
  void warn(std::string text) {
    std::vector<std::string>& all = changes_.warnings;
    if (all.size() < AdminChanges::kToldMax && (all.empty() || all.back() != text)) {
      all.push_back(std::move(text));
    }
  }
  void add(std::string change, const std::string& detail = {}) {
    if (change != change_) {
      if (!change_.empty()) changes_.add(change_ + details_);
      change_ = std::move(change);
      details_.clear();
    }
    if (!detail.empty()) details_ += (details_.empty() ? ": " : ", ") + detail;
  }

  const metadata::Image* before_;
  const metadata::Image* after_;
  const controller::LinkPolicy* links_;
  AdminChanges changes_;
  std::string change_;
  std::string details_;
};

}  // namespace

void AdminChanges::add(std::string change) {
  (told.size() < kToldMax ? told : others).push_back(std::move(change));
}

void AdminChanges::mark_unconfirmed() {
  constexpr std::string_view kDoubt = " (its commit was not confirmed)";
  for (std::string& change : told) change += kDoubt;
  for (std::string& change : others) change += kDoubt;
}

AdminChanges partition_changes_of(std::span<const metadata::Record> records,
                                  const metadata::Image& image) {
  AdminChanges changes;
  for (const metadata::Record& record : records) {
    const auto* change = std::get_if<wire::PartitionChangeRecord>(&record.record);
    const metadata::Topic* topic = change == nullptr ? nullptr : image.topic(change->topic_id);
    if (topic == nullptr) continue;
    changes.add("changed the leader or the replicas of " + topic->name.value() + "-" +
                std::to_string(change->partition_id.value()));
  }
  return changes;
}

AdminChanges changes_of(std::span<const metadata::Record> records, const metadata::Image& before,
                        const metadata::Image& after, const controller::LinkPolicy& links) {
  // These come first, since the log has only the first changes of a request.
  AdminChanges loosened;
  for (const metadata::Record& record : records) {
    const auto* setting = std::get_if<wire::ConfigRecord>(&record.record);
    if (setting == nullptr) continue;
    add_changed_holds(*setting, before, loosened);
    std::string change = loosened_rule(*setting, before);
    if (!change.empty()) loosened.add(std::move(change));
  }
  ChangeReader reader(before, after, links, std::move(loosened));
  for (const metadata::Record& record : records) {
    std::visit([&](const auto& typed) { reader.read(typed); }, record.record);
  }
  return reader.finish();
}

AdminChanges changes_of(const wire::ElectLeadersResponse& response, std::int8_t election_type) {
  const std::string type = election_type == 0 ? "a preferred" : "an unclean";
  AdminChanges changes;
  for (const auto& topic : response.replica_election_results) {
    for (const auto& result : topic.partition_result) {
      if (result.error_code != wire::ErrorCode::kNone) continue;
      changes.add("had " + type + " election of the leader of " + topic.topic.value() + "-" +
                  std::to_string(result.partition_id.value()));
    }
  }
  return changes;
}

AdminChanges changes_of(const wire::AlterPartitionReassignmentsRequest& request,
                        const wire::AlterPartitionReassignmentsResponse& response) {
  AdminChanges changes;
  // The response has the order of the request.
  for (std::size_t t = 0; t < response.responses.size(); ++t) {
    const auto& topic = response.responses[t];
    for (std::size_t p = 0; p < topic.partitions.size(); ++p) {
      if (topic.partitions[p].error_code != wire::ErrorCode::kNone) continue;
      const auto& wanted = request.topics[t].partitions[p];
      const std::string name =
          topic.name.value() + "-" + std::to_string(wanted.partition_index.value());
      if (!wanted.replicas) {
        changes.add("cancelled the reassignment of " + name);
        continue;
      }
      std::string change = "reassigned " + name + " to brokers ";
      for (const base::BrokerId id : *wanted.replicas) change += std::to_string(id.value()) + ",";
      change.pop_back();
      changes.add(std::move(change));
    }
  }
  return changes;
}

void audit_only(AdminLog& log, const RequestContext& context, const AdminChanges& changes) {
  for (const std::string& change : changes.told) log.audit->change(log.kind, context, change);
  for (const std::string& change : changes.others) log.audit->change(log.kind, context, change);
}

void tell(AdminLog& log, const RequestContext& context, const AdminChanges& changes) {
  audit_only(log, context, changes);
  for (const std::string& warning : changes.warnings) {
    log.lines.write(base::LogLevel::kWarn, "{warning}", {warning});
  }
  for (const std::string& change : changes.told) {
    log.lines.write(base::LogLevel::kInfo, "client \"{client}\" at {peer} {change}",
                    {context.client_id, context.peer.host, change});
  }
  if (changes.others.empty()) return;
  log.lines.write(
      base::LogLevel::kInfo,
      "client \"{client}\" at {peer} changed {changes} more things with the same request",
      {context.client_id, context.peer.host, changes.others.size()});
}

}  // namespace moldau::broker
