#include "apis/health.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/control_characters.h"
#include "base/number_text.h"
#include "base/text.h"
#include "base/utf8.h"

namespace moldau::broker {
namespace {

constexpr std::size_t kHealthTextBytesMax = 400;

// Names come from clients. They must not break the line, nor reach a terminal as control codes.
std::string health_text(std::string_view text) {
  std::string line;
  while (!text.empty() && line.size() < kHealthTextBytesMax) {
    const std::size_t bytes = base::utf8_character_bytes(text);
    const bool plain = bytes > 0 && !base::is_control_code(base::code_point(text.substr(0, bytes)));
    line += plain ? text.substr(0, bytes) : base::kUtf8Replacement;
    text.remove_prefix(std::max<std::size_t>(bytes, 1));
  }
  return text.empty() ? line : line + "...";
}

std::string_view take_health_field(std::string_view& text, char separator) {
  const std::string_view field = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), field.size() + 1));
  return field;
}

}  // namespace

void Health::add(HealthKind kind, std::string_view example, std::string_view cause) {
  HealthFinding& finding = findings_.at(static_cast<std::size_t>(kind));
  if (finding.count++ == 0) finding.cause = health_text(cause);
  if (!example.empty() && finding.examples.size() < kHealthExamplesMax) {
    finding.examples.push_back(health_text(example));
  }
}

void Health::add_refusals(const LimitUses& limits, base::Instant now) {
  std::set<std::string_view> names;
  const auto look_at = [&](const std::vector<base::LimitUse>& uses) {
    for (const base::LimitUse& use : uses) {
      if (use.refusals > 0 && now - use.last_refusal < kRefusalNotice) names.insert(use.name);
    }
  };
  look_at(limits.of_node);
  std::ranges::for_each(limits.of_loops, look_at);
  for (const std::string_view name : names) add(HealthKind::kLimitReached, name);
}

void Health::add_credentials(const rt::CredentialReports& reports, base::Timestamp now) {
  using enum HealthKind;
  for (const rt::CredentialReport& of : reports) {
    const bool is_tls = of.kind == rt::kCertificatesKind;
    const std::string name = is_tls ? of.holder : of.kind + " of " + of.holder;
    const std::string end = of.end_clause(now);
    if (of.has_ended(now)) add(is_tls ? kCertificateExpired : kCredentialExpired, name, end);
    if (of.ends_soon(now)) add(is_tls ? kCertificateExpiring : kCredentialExpiring, name, end);
    if (of.failure.empty()) continue;
    add(is_tls ? kCertificateNotReloaded : kCredentialNotRenewed, name,
        is_tls || end.empty() ? of.failure : of.failure + "; " + end);
  }
}

void Health::merge(const Health& other) {
  for (std::size_t i = 0; i < findings_.size(); ++i) {
    HealthFinding& own = findings_.at(i);
    const HealthFinding& more = other.findings_.at(i);
    if (own.count == 0) own.cause = more.cause;
    own.count += more.count;
    for (const std::string& example : more.examples) {
      if (own.examples.size() < kHealthExamplesMax) own.examples.push_back(example);
    }
  }
}

std::string Health::sentence(HealthKind kind) const {
  const HealthFinding& finding = of(kind);
  if (finding.count == 0) return {};
  const HealthKindInfo& info = kHealthKinds.at(static_cast<std::size_t>(kind));
  std::string text = kind == HealthKind::kNoQuorumLeader ? "the" : std::to_string(finding.count);
  text.append(" ").append(finding.count == 1 ? info.one : info.many);
  // The cause of a lost quorum is a whole sentence, which begins with the same words.
  if (finding.cause.starts_with(text)) return finding.cause;
  if (!finding.examples.empty()) {
    text += " (" + base::join(finding.examples) +
            (finding.count > finding.examples.size() ? ", ...)" : ")");
  }
  return finding.cause.empty() ? text : text + ": " + finding.cause;
}

std::string Health::encode() const {
  std::string text;
  for (const HealthKindInfo& info : kHealthKinds) {
    const HealthFinding& finding = of(info.kind);
    if (finding.count == 0) continue;
    text.append(info.name).append("\t").append(std::to_string(finding.count));
    text.append("\t").append(finding.cause);
    for (const std::string& example : finding.examples) text.append("\t").append(example);
    text += '\n';
  }
  return text;
}

Health Health::decode(std::string_view text) {
  Health health;
  while (!text.empty()) {
    std::string_view line = take_health_field(text, '\n');
    const std::string_view name = take_health_field(line, '\t');
    const auto* info = std::ranges::find(kHealthKinds, name, &HealthKindInfo::name);
    if (info == kHealthKinds.end()) continue;
    HealthFinding& finding = health.findings_.at(static_cast<std::size_t>(info->kind));
    const std::string_view count = take_health_field(line, '\t');
    finding.count = base::leading_integer<decltype(finding.count)>(count).value_or(finding.count);
    finding.cause = health_text(take_health_field(line, '\t'));
    while (!line.empty() && finding.examples.size() < kHealthExamplesMax) {
      finding.examples.push_back(health_text(take_health_field(line, '\t')));
    }
  }
  return health;
}

}  // namespace moldau::broker
