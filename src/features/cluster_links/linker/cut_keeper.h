// CutKeeper asks the source of one link for cuts, and stores the newest that the mirrors have
// reached. Loop 0; stop() is awaited before its end.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "linker/home.h"
#include "links/cut_plan.h"
#include "rt/sync.h"

namespace moldau::linker {

class CutKeeper {
 public:
  explicit CutKeeper(Home& home) : home_(&home), loop_(&home.loop()), scope_(*loop_) {}

  // In each round, before its changes are made: a topic has its cut before it becomes a mirror.
  rt::Task<> follow(client::Cluster* source, links::LinkSpec link, links::CutScope topics,
                    const links::Reports* reports);
  // A cut is taken soon, although no transaction may have committed.
  void renew() { outdated_ = true; }
  // False while the link can have no cut at all.
  [[nodiscard]] bool has_cuts() const {
    return source_knows_cuts_ && source_gives_cuts_ && can_store_;
  }
  // Asks for a cut from after this moment, in the place of the one that was awaited.
  void await_next();
  // Whether that cut is stored, and the mirrors have all its records.
  [[nodiscard]] bool has_awaited() const { return awaited_ && awaited_->ends.empty(); }
  void tell(links::LinkNote& note) const;
  rt::Task<> stop();

 private:
  void look_at_mirrors(const links::Reports& reports);
  void forget_pending();
  void look_at_awaited(const links::Reports& reports);
  rt::Task<> keep_asking();
  // True when it has brought a cut.
  rt::Task<bool> ask();
  rt::Task<> keep_storing();
  rt::Task<> store_reached(links::TopicCuts beginning);
  // Empty unless the link can have no cut at all.
  [[nodiscard]] std::string why_none(const metadata::Image& image,
                                     const links::Reports& reports) const;
  void sweep(links::TopicCuts& cuts, const metadata::Image& image) const;
  rt::Task<bool> store(broker::ImagePtr image, const links::TopicCuts* cuts,
                       std::optional<base::Timestamp> time);

  Home* home_;
  rt::Loop* loop_;
  links::LinkSpec link_;
  links::CutScope topics_;
  // The pending cuts are for these mirrors, by name: their ids, and since when they are mirrors.
  std::map<std::string, std::pair<base::TopicId, base::Timestamp>> mirrors_;
  std::size_t partitions_ = 0;
  std::vector<links::SourceCut> pending_;
  std::int64_t stamp_ = 0;
  std::uint64_t forgettings_ = 0;
  bool outdated_ = false;
  bool started_ = false;
  bool source_knows_cuts_ = true;
  bool source_gives_cuts_ = true;
  bool can_store_ = true;
  base::Instant asked_;  // for the newest cut
  std::optional<base::Instant> awaited_from_;
  std::optional<links::AwaitedEnds> awaited_;
  links::AwaitedEnds::Ends reached_;
  std::string awaited_obstacle_;
  base::Instant renew_at_;
  base::Instant store_at_;
  std::optional<base::Timestamp> good_until_;  // the stored cut has all commits before it
  std::string source_problem_;
  std::string obstacle_;
  rt::Mutex turn_{*loop_};  // of whoever changes `pending_` or stores
  rt::Signal news_{*loop_};
  // Its own connections, since a response takes a while and the rounds must not wait behind it.
  std::unique_ptr<client::Cluster> source_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::linker
