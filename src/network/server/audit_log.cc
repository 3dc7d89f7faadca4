// The rates of AuditLog, and the JSON of its entries.
#include "server/audit_log.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <list>

#include "base/iso_text.h"
#include "base/json_text.h"
#include "base/utf8.h"
#include "config/memory_budget.h"
#include "wire/registry.h"

namespace moldau::broker {
namespace {

constexpr std::size_t kCommittersMax = 10'000;
constexpr base::Duration kCommitterPauseMax = std::chrono::minutes(10);
constexpr std::size_t kRefusalsKeptMax = 10'000;
constexpr base::Duration kRefusalRepeatTime = std::chrono::minutes(10);

std::size_t connection_hash(const RequestContext& context, std::string_view subject) {
  return std::hash<std::string>()(context.peer.to_string() + "\n" + context.principal.to_string() +
                                  "\n" + std::string(context.client_id) + "\n" +
                                  std::string(subject));
}

// Each part ends after an item of a list, or else before a whole character.
std::vector<std::string_view> parts_of_detail(std::string_view detail) {
  std::vector<std::string_view> parts;
  while (detail.size() > kAuditDetailBytesMax) {
    std::size_t end = detail.rfind(", ", kAuditDetailBytesMax - 2);
    if (end != std::string_view::npos) {
      end += 2;
    } else {
      end = base::utf8_prefix(detail, kAuditDetailBytesMax).size();
    }
    parts.push_back(detail.substr(0, end));
    detail.remove_prefix(end);
  }
  parts.push_back(detail);
  return parts;
}

}  // namespace

std::string audit_json(base::Timestamp time, base::BrokerId node,
                       const std::vector<AuditField>& fields) {
  std::string json =
      R"({"time":")" + base::iso_text(time) + R"(","node":)" + std::to_string(node.value());
  for (const auto& [name, text] : fields) {
    if (text.empty()) continue;
    json += ",\"" + std::string(name) + "\":";
    base::append_json_string(json, text, base::JsonEscapes::kAllControls);
  }
  return json + "}";
}

AuditLog::AuditLog(rt::Loop& loop, const config::BrokerConfig& config,
                   std::atomic<std::size_t>& node_bytes)
    : loop_(&loop),
      config_(&config),
      node_bytes_(&node_bytes),
      // The other half of the share is for the entries that wait for the topic.
      node_bytes_max_(static_cast<std::size_t>(
          config::limit_for(config.layers, config::MemoryUse::kAudit, INT64_MAX) / 2)) {}

bool AuditLog::has_room(AuditKind kind) const {
  const std::size_t part = kind == AuditKind::kChange ? 1 : 2;
  return bytes_ < kAuditLoopBytesMax / part && *node_bytes_ < node_bytes_max_ / part;
}

void AuditLog::login(const RequestContext& context, std::string_view mechanism,
                     std::string_view failure) {
  note(failure.empty() ? AuditKind::kLogin : AuditKind::kFailedLogin, context,
       {{"mechanism", mechanism}, {"detail", failure}});
}

void AuditLog::denial(const RequestContext& context, std::string_view operation,
                      std::string_view resource, std::string_view why) {
  note(AuditKind::kDenial, context,
       {{"operation", operation}, {"resource", resource}, {"detail", why}});
}

void AuditLog::topic_refusal(const RequestContext& context, std::string_view operation,
                             std::string_view topic, std::string_view why) {
  if (!enabled()) return;
  const std::string resource = "topic:" + std::string(topic);
  if (refusals_.size() >= kRefusalsKeptMax) refusals_.clear();
  const std::string subject =
      std::to_string(std::to_underlying(context.api_key)) + resource + " " + std::string(why);
  const auto [last, is_new] = refusals_.try_emplace(connection_hash(context, subject));
  if (!is_new && loop_->now() - last->second < kRefusalRepeatTime) return;
  last->second = loop_->now();
  denial(context, operation, resource, why);
}

void AuditLog::local_change(std::string_view what) {
  if (!enabled()) return;
  constexpr auto kIndex = static_cast<std::size_t>(AuditKind::kChange);
  if (!has_room(AuditKind::kChange)) {
    ++kinds_[kIndex].dropped;
    return;
  }
  append(AuditKind::kChange,
         {{"event", kAuditKindNames[kIndex]}, {"detail", what.substr(0, kAuditTextBytesMax)}});
}

void AuditLog::change(AuditKind kind, const RequestContext& context, std::string_view what) {
  const std::vector<std::string_view> parts = parts_of_detail(what);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const std::string part =
        parts.size() == 1 ? "" : std::to_string(i + 1) + "/" + std::to_string(parts.size());
    note(kind, context, {{"part", part}, {"detail", parts[i]}});
  }
}

void AuditLog::offsets_set(const RequestContext& context, std::string_view group,
                           std::string_view offsets) {
  change(AuditKind::kOffsets, context,
         "set the offsets of group " + std::string(group) + ": " + std::string(offsets));
  if (committers_.size() >= kCommittersMax) committers_.clear();
  committers_[connection_hash(context, group)] = loop_->now();
}

bool AuditLog::keeps_committing(const RequestContext& context, std::string_view group) {
  const auto known = committers_.find(connection_hash(context, group));
  if (known == committers_.end() || loop_->now() - known->second > kCommitterPauseMax) return false;
  known->second = loop_->now();
  return true;
}

void AuditLog::note(AuditKind kind, const RequestContext& context,
                    std::initializer_list<AuditField> more) {
  if (!config_->access.audit) return;
  Kind& state = kinds_[static_cast<std::size_t>(kind)];
  const double rate = config_->access.audit_rate;
  const base::Instant now = loop_->now();
  const double passed = std::chrono::duration<double>(now - std::exchange(state.at, now)).count();
  state.spent = std::max(0.0, state.spent - std::max(passed, 0.0) * rate);
  const bool over_rate = kind != AuditKind::kChange && state.spent + 1 > rate * kAuditBurstSeconds;
  if (over_rate || !has_room(kind)) {
    ++state.dropped;
    return;
  }
  state.spent += 1;
  const std::string principal = context.principal.to_string();
  const std::string_view listener =
      context.listener == nullptr ? std::string_view() : context.listener->name;
  const bool of_request = kind > AuditKind::kFailedLogin && listener != kHttpListener;
  const wire::ApiInfo* api =
      of_request ? wire::find_api(static_cast<std::int16_t>(context.api_key)) : nullptr;
  std::vector<AuditField> fields{
      {"event", kAuditKindNames[static_cast<std::size_t>(kind)]},
      {"principal", principal},
      {"address", context.peer.host},
      {"listener", context.forwarded ? std::string_view() : listener},  // an Envelope names none
      {"client", context.client_id},
      {"request", api == nullptr ? std::string_view() : std::string_view(api->name)}};
  fields.insert(fields.end(), more);
  std::list<std::string> shortened;
  for (auto& [name, text] : fields) {
    const bool whole = kind > AuditKind::kDenial && name == "detail";
    if (whole || text.size() <= kAuditTextBytesMax) continue;
    text = shortened.emplace_back(std::string(text.substr(0, kAuditTextBytesMax)) + "...");
  }
  append(kind, fields);
}

void AuditLog::append(AuditKind kind, const std::vector<AuditField>& fields) {
  ++kinds_[static_cast<std::size_t>(kind)].noted;
  const base::Timestamp time = loop_->wall_now();
  entries_.push_back(
      {.kind = kind, .time = time, .json = audit_json(time, config_->node_id, fields)});
  bytes_ += entries_.back().json.size();
  *node_bytes_ += entries_.back().json.size();
  has_news_.store(true, std::memory_order_release);
}

std::vector<AuditEntry> AuditLog::take() {
  has_news_.store(false, std::memory_order_release);
  *node_bytes_ -= std::exchange(bytes_, 0);
  return std::exchange(entries_, {});
}

}  // namespace moldau::broker
