// A survey lets a link learn cheaply what has changed in a Moldau source cluster. The source splits
// its list of topics into parts, and sends only the parts whose digest the link does not have. It
// keeps no state for that, so any broker can respond. A link repeats its VisitSource request for a
// topic only if the topic's stamp in the list (a hash, see stamp_of()), or the request itself, has
// changed. The code does no I/O, and each object has a single owner.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "config/value.h"
#include "wire/visit_source_request.h"
#include "wire/visit_source_response.h"

namespace moldau::links {

using Surveyed = wire::VisitSourceResponse::Surveyed;
using VisitResponse = wire::VisitSourceResponse::Topic;

// A source ignores a survey request that asks for more parts than this.
inline constexpr std::size_t kSurveyPartsMax = 1024;

// --- At the source.

// Returns a topic's stamp, which is never 0. It is a hash of the topic's VisitSource response
// without the end offsets, and of `terms`, a text with everything else that affects how the request
// is handled.
[[nodiscard]] std::int64_t stamp_of(VisitResponse answer, std::string_view terms);
// Splits `topics` into one part for each entry of `digests`, which must not be empty. Returns the
// parts whose digest differs from that entry.
[[nodiscard]] std::vector<wire::VisitSourceResponse::Part> changed_parts(
    std::vector<Surveyed> topics, const std::vector<std::int64_t>& digests);

// --- At the link.

// The link's copy of the source's list of topics.
class Survey {
 public:
  [[nodiscard]] const std::vector<std::int64_t>& digests() const { return digests_; }
  void take(wire::VisitSourceResponse response);

  [[nodiscard]] const std::map<base::TopicName, Surveyed>& topics() const { return topics_; }
  // Returns the topic's configs that a mirror copies, with the source's defaults filled in.
  [[nodiscard]] config::Values settings_of(const Surveyed& topic) const;
  // Returns the keys for which settings_of() fills in a default.
  [[nodiscard]] std::set<std::string, std::less<>> defaulted_of(const Surveyed& topic) const;

 private:
  static constexpr std::size_t kParts = 32;

  std::vector<std::int64_t> digests_ = std::vector<std::int64_t>(kParts);
  std::map<base::TopicName, Surveyed> topics_;
  config::Values defaults_;
};

// A cache of the source's VisitSource responses for the topics whose request need not be repeated.
class VisitMemory {
 public:
  struct Question {
    wire::VisitSourceRequest::Topic asked;
    // The hash of the topic's state (see stamp_of()) in the source's list of topics.
    std::int64_t stamp = 0;
    // The topic's local settings, if it is compacted and merged (written in several clusters). They
    // are part of the cache key because the link needs the other cluster's end offsets again
    // whenever they change.
    std::optional<config::Values> table;

    friend bool operator==(const Question&, const Question&) = default;
  };

  // Returns the cached response, without end offsets. Returns std::nullopt if there is none for an
  // equal request, or if it has expired.
  [[nodiscard]] std::optional<VisitResponse> recall(const Question& question,
                                                    base::Instant now) const;
  void keep(Question question, VisitResponse answer, base::Instant now);
  // Drops the responses for the topics that are not in the survey.
  void keep_only(const Survey& survey);

 private:
  struct Kept {
    Question question;
    VisitResponse answer;
    base::Instant until;
  };

  std::map<base::TopicName, Kept> kept_;
};

}  // namespace moldau::links
