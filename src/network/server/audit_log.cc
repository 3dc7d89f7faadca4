// The rates of AuditLog, and the JSON of its entries.
#include "server/audit_log.h"

#include <algorithm>
#include <chrono>

#include "base/json_text.h"
#include "wire/registry.h"

namespace moldau::broker {
namespace {

void append_padded(std::string& out, std::int64_t number, std::size_t digits, char after) {
  const std::string text = std::to_string(number);
  out.append(digits - std::min(digits, text.size()), '0');
  out += text + after;
}

// "2026-01-31T23:59:59.999Z"
std::string audit_time_text(base::Timestamp time) {
  using namespace std::chrono;
  const sys_time<milliseconds> instant{milliseconds(time.value())};
  const year_month_day date(floor<days>(instant));
  const hh_mm_ss<milliseconds> clock(instant - floor<days>(instant));
  std::string text;
  append_padded(text, static_cast<int>(date.year()), 4, '-');
  append_padded(text, static_cast<unsigned>(date.month()), 2, '-');
  append_padded(text, static_cast<unsigned>(date.day()), 2, 'T');
  append_padded(text, clock.hours().count(), 2, ':');
  append_padded(text, clock.minutes().count(), 2, ':');
  append_padded(text, clock.seconds().count(), 2, '.');
  append_padded(text, clock.subseconds().count(), 3, 'Z');
  return text;
}

}  // namespace

std::string audit_json(base::Timestamp time, base::BrokerId node,
                       const std::vector<AuditField>& fields) {
  std::string json =
      R"({"time":")" + audit_time_text(time) + R"(","node":)" + std::to_string(node.value());
  for (const auto& [name, text] : fields) {
    if (text.empty()) continue;
    json += ",\"" + std::string(name) + "\":";
    base::append_json_string(json, text.substr(0, kAuditTextBytesMax),
                             {.short_escapes = "", .escape_delete = true, .escape_c1 = true});
    if (text.size() > kAuditTextBytesMax) json.insert(json.size() - 1, "...");
  }
  return json + "}";
}

AuditLog::AuditLog(rt::Loop& loop, const config::BrokerConfig& config)
    : loop_(&loop), config_(&config) {}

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

void AuditLog::change(AuditKind kind, const RequestContext& context, std::string_view what) {
  note(kind, context, {{"detail", what}});
}

void AuditLog::note(AuditKind kind, const RequestContext& context,
                    std::initializer_list<AuditField> more) {
  if (!config_->access.audit) return;
  Kind& state = kinds_[static_cast<std::size_t>(kind)];
  const double rate = config_->access.audit_rate;
  const base::Instant now = loop_->now();
  const double passed = std::chrono::duration<double>(now - std::exchange(state.at, now)).count();
  state.spent = std::max(0.0, state.spent - std::max(passed, 0.0) * rate);
  const std::size_t room = kAuditLoopBytesMax / (kind == AuditKind::kChange ? 1 : 2);
  if (state.spent + 1 > rate * kAuditBurstSeconds || bytes_ >= room) {
    ++state.dropped;
    return;
  }
  state.spent += 1;
  ++state.noted;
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
  const base::Timestamp time = loop_->wall_now();
  entries_.push_back(
      {.kind = kind, .time = time, .json = audit_json(time, config_->node_id, fields)});
  bytes_ += entries_.back().json.size();
  has_news_.store(true, std::memory_order_release);
}

std::vector<AuditEntry> AuditLog::take() {
  has_news_.store(false, std::memory_order_release);
  bytes_ = 0;
  return std::exchange(entries_, {});
}

}  // namespace moldau::broker
