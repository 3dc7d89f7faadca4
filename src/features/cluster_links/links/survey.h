// How a link learns cheaply what has changed at a source of Moldau. The source lists its topics in
// parts, and sends only the parts whose digest the link does not have. It keeps nothing for that,
// so any broker can respond. A link visits a topic again only when its stamp in the list, or the
// link's own question, has changed. Pure; one owner.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "config/value.h"
#include "wire/visit_source_request.h"
#include "wire/visit_source_response.h"

namespace moldau::links {

using Surveyed = wire::VisitSourceResponse::Surveyed;
using VisitAnswer = wire::VisitSourceResponse::Topic;

// A source ignores a request for more.
inline constexpr std::size_t kSurveyPartsMax = 1024;

// --- At the source.

// Of the answer without its ends, and of `terms`: whatever else decides how a visit goes. Never 0.
[[nodiscard]] std::int64_t stamp_of(VisitAnswer answer, std::string_view terms);
// The parts that differ from `digests`, which is not empty.
[[nodiscard]] std::vector<wire::VisitSourceResponse::Part> changed_parts(
    std::vector<Surveyed> topics, const std::vector<std::int64_t>& digests);

// --- At the link.

class Survey {
 public:
  [[nodiscard]] const std::vector<std::int64_t>& digests() const { return digests_; }
  void take(wire::VisitSourceResponse response);

  [[nodiscard]] const std::map<base::TopicName, Surveyed>& topics() const { return topics_; }
  // Those that a mirror takes over, with the source's defaults.
  [[nodiscard]] config::Values settings_of(const Surveyed& topic) const;

 private:
  static constexpr std::size_t kParts = 32;

  std::vector<std::int64_t> digests_ = std::vector<std::int64_t>(kParts);
  std::map<base::TopicName, Surveyed> topics_;
  config::Values defaults_;
};

// The answers to visits that need no repeating.
class VisitMemory {
 public:
  struct Question {
    wire::VisitSourceRequest::Topic asked;
    std::int64_t stamp = 0;  // in the survey
    // Of a merged table: its settings here. It needs the peer's ends after each change of them.
    std::optional<config::Values> table;

    friend bool operator==(const Question&, const Question&) = default;
  };

  // Without ends.
  [[nodiscard]] std::optional<VisitAnswer> recall(const Question& question,
                                                  base::Instant now) const;
  void keep(Question question, VisitAnswer answer, base::Instant now);
  // Forgets the topics that are gone.
  void keep_only(const Survey& survey);

 private:
  struct Kept {
    Question question;
    VisitAnswer answer;
    base::Instant until;
  };

  std::map<base::TopicName, Kept> kept_;
};

}  // namespace moldau::links
