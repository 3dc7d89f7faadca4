// ShareWork is what one ShareFetch or ShareAcknowledge does on the loops of its partitions. It
// visits them in turn, acknowledging and acquiring, so that the limits of the request hold exactly.
// If that brings no record it waits on all of them, and the first that has records delivers. At
// last it waits for the state writes. Until deliver() the records are only reserved. Made and used
// on the loop of the connection.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "share/deliveries.h"
#include "share_leader/loop_shares.h"
#include "share_leader/share_partition.h"

namespace moldau::broker::share_leader {

// One partition of the request or of its session.
struct ShareItem {
  base::TopicIdPartition id;
  bool fetches = false;
  bool joins = false;  // it is new in the session
  bool acknowledges = false;
  std::vector<share::AckBatch> batches{};  // into the request; none when they are malformed

  Problem acknowledge_problem{};
  Problem fetch_problem{};
  base::ByteChain records{};
  std::vector<share::Acquired> acquired{};

  std::optional<Ticket> acknowledged{};
  std::optional<Ticket> fence{};
  bool cuts = false;  // its batches may be mostly records that wait
};

struct ShareTerms {
  base::GroupId group;
  base::PoolOwner owner{};
  // As for the first partition. With records_max = 0 nothing is fetched.
  share::AcquireTerms acquire{};
  std::size_t bytes_min = 0;
  base::Instant deadline{};
  // Behind a gateway: how long it still waits for the state writes once its token has stopped.
  std::optional<base::Duration> confirm_grace{};
};

class ShareWork {
 public:
  ShareWork(LoopShares& shares, ShareTerms terms);

  // Its partition must be one of this broker. The item outlives the work.
  void add(ShareItem& item);
  // The token ends the wait for records.
  rt::Task<> run(rt::StopToken token);
  // One of these two follows a run() that has brought records. The locks begin with deliver(), so
  // the response must leave at once. Both take the records that may not be sent out of the items.
  rt::Task<> deliver();
  rt::Task<> give_back();

 private:
  // The items of one loop. Only that loop touches them while it is called.
  struct Part {
    LoopShares* shares;
    std::vector<ShareItem*> items{};
    bool fetches = false;  // some item may still bring records
    bool busy = false;
    bool urgent = false;  // its wait has ended early, or with records or a problem
    bool ended = false;
    rt::Signal* waiting = nullptr;
    bool confirms_no_more = false;
    rt::StopSource* confirming = nullptr;
    bool returned = false;  // of the connection's loop

    [[nodiscard]] bool has_tickets() const;  // or batches to cut
    [[nodiscard]] bool has_records() const;
  };

  [[nodiscard]] SharePartitionKey key_of(const ShareItem& item) const {
    return {terms_.group, item.id.topic_id, item.id.partition};
  }
  [[nodiscard]] bool waits() const;
  rt::Task<> wait(rt::StopToken token);
  rt::Task<> wait_on(Part* part, rt::Event* enough);
  rt::Task<> confirm(rt::StopToken token);
  rt::Task<> end_confirming_after(base::Duration grace, rt::StopToken done);
  rt::Task<> call(Part* part, rt::Task<> task);

  // On the loop of the part.
  rt::Task<> visit_here(Part* part, bool is_last);
  void acknowledge(Part& part, ShareItem& item) const;
  // Null when the item has a problem.
  std::shared_ptr<SharePartition> prepare(Part& part, ShareItem& item, Outlook& outlook,
                                          bool& may_read) const;
  void acquire(Part& part);
  void acquire(SharePartition& partition, ShareItem& item);
  // Until when the fetch may wait for records of that partition.
  [[nodiscard]] base::Instant deadline_in(const SharePartition& partition) const;
  rt::Task<> wait_here(Part* part, rt::StopToken token);
  static rt::Task<> end_here(Part* part);
  static rt::Task<> cut_here(Part* part);
  rt::Task<> confirm_here(Part* part);
  static rt::Task<> end_confirming_here(Part* part);
  rt::Task<> deliver_here(Part* part);
  rt::Task<> give_back_here(Part* part);
  void give_back(Part& part, ShareItem& item) const;

  LoopShares* shares_;
  const ShareTerms terms_;
  const base::Instant began_;
  std::deque<Part> parts_;
  // Of the loop whose turn it is, or that has set `claimed_`.
  share::AcquireTerms left_;
  bool has_records_ = false;
  std::atomic<bool> claimed_ = false;
  AnswerBudget::Hold hold_;
};

}  // namespace moldau::broker::share_leader
