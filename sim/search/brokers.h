// What the brokers of a cluster do with one topic. The real plans decide. This file stands in for
// the logs, and for the coroutines that carry requests between the plans. One thread.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "links/plan.h"
#include "sim/search/images.h"
#include "wire/link_commands.h"

namespace moldau::sim::search {

inline constexpr std::uint8_t kRecordsMax = 2;

struct Log {
  std::uint8_t start = 0;
  std::uint8_t end = 0;
  // Records are numbered from 1 on. Those below `start` stay, as their leader epochs do.
  std::array<std::uint8_t, kRecordsMax> records{};

  [[nodiscard]] bool is_prefix_of(const Log& other) const;
  [[nodiscard]] bool has_all_of(const Log& other) const;

  friend bool operator==(const Log&, const Log&) = default;
};

// All that one cluster stores.
struct Site {
  ImageId image = 0;
  Log log;

  friend bool operator==(const Site&, const Site&) = default;
};

// The number of a topic's part of a VisitSource request.
using VisitId = std::uint32_t;
// In the place of the image after a visit: the source responds with an error.
inline constexpr ImageId kRefused = UINT32_MAX;

struct Command {
  wire::LinkCommand kind{};
  bool takes_over = false;
};

class Brokers {
 public:
  explicit Brokers(Images& images) : images_(&images) {}

  // A round of a link's manager is these three calls. The link and the source's topic exist.
  [[nodiscard]] VisitId ask(ImageId own, ImageId source);
  [[nodiscard]] ImageId receive(ImageId source, Cluster visitor, VisitId visit);
  [[nodiscard]] ChangesId plan(Site own, Site source);

  // The leader copies one record, or stores why it cannot.
  [[nodiscard]] Site pull(Site own, Site source);
  // The topic takes one step of a promotion or of failing back. `time` orders the promotions.
  [[nodiscard]] Site transit(Site own, std::uint8_t time);
  // The command names the link from `other`, or that cluster. A refusal changes nothing.
  [[nodiscard]] ImageId command(Command command, ImageId own, ImageId other);

  [[nodiscard]] bool has_link(ImageId own, Cluster source) const;
  // Whether `link describe` shows a mirror without lag and problem, after a round.
  [[nodiscard]] bool claims_current(Site own, Site source);
  // Whether `link switchover` prints "Nothing was lost" of the topic that it has just promoted.
  [[nodiscard]] bool claims_nothing_lost(ImageId own) const;

 private:
  using Pair = std::array<Site, 2>;
  using Numbers = std::array<std::uint32_t, 3>;

  [[nodiscard]] const Images::Entry& at(ImageId id) const { return (*images_)[id]; }
  [[nodiscard]] bool mirrors(ImageId own, ImageId source) const;
  [[nodiscard]] links::Reports reports_of(Site own, const Site* source = nullptr) const;
  [[nodiscard]] links::Plan plan_round(Site own, Site source);
  [[nodiscard]] Site pull_once(Site own, Site source);
  [[nodiscard]] bool may_switch_over(ImageId own, ImageId source);

  Images* images_;
  std::vector<wire::VisitSourceRequest::Topic> visits_;
  Memo<Numbers, VisitId> asked_;
  Memo<Numbers, ImageId> received_;
  Memo<std::array<std::uint32_t, 4>, ImageId> commanded_;
  Memo<Numbers, bool> checked_;
  Memo<Numbers, Site> transited_;
  Memo<Pair, ChangesId> planned_;
  Memo<Pair, Site> pulled_;
};

}  // namespace moldau::sim::search
