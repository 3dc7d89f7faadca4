// EraRules holds the outcome of each `moldau tier` command against the rules of a second copy: no
// record goes on a guess, no offset is newer than the cut, success means that nothing is missing,
// and protection stays with the records. What yields false has found a problem. Called from outside
// the loops.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "sim/scenario/era_world.h"

namespace moldau::sim {

// A job without transactions turns orders into invoices, and then commits its offset. No other work
// changes these topics, which have one partition each.
inline constexpr const char* kEraOrders = "orders";
inline constexpr const char* kEraInvoices = "invoices";
inline constexpr const char* kEraBilling = "billing";

class EraRules {
 public:
  // What the live manifests of the twins say, before a command.
  struct Stored {
    std::map<base::TopicId, RecordSet> records;
    bool holds_invoices = false;
  };

  explicit EraRules(EraWorld& world) : world_(&world) {}

  [[nodiscard]] Stored stored() const;
  void add_bill(std::size_t order, RecordSet invoices);

  [[nodiscard]] bool after_sync(const EraSite& site);
  [[nodiscard]] bool after_take_over(const EraSite& copy, const Stored& before);
  // `known`: the records of the cluster that has written the store last.
  [[nodiscard]] bool after_restore(const EraSite& site, const RecordSet& served,
                                   const RecordSet& known, const Stored& before);
  [[nodiscard]] bool skips_no_work(const EraSite& site, const RecordSet& served,
                                   const RecordSet& known);
  [[nodiscard]] bool after_removal(const Stored& before);

 private:
  [[nodiscard]] bool keeps_hold(const EraSite& site, const Stored& before);

  EraWorld* world_;
  std::map<std::size_t, RecordSet> bills_;  // the invoices that were written for an order
};

}  // namespace moldau::sim
