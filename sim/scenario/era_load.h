// EraLoad is the daily work in a world whose storage goes back: records, transactions, a mirror,
// and topics that are created, changed, trimmed and deleted. What yields false has found a problem.
// Called from outside the loops.
#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "sim/scenario/era_clients.h"
#include "sim/scenario/era_operator.h"

namespace moldau::sim {

class EraLoad {
 public:
  EraLoad(EraWorld& world, EraOperator& person);

  [[nodiscard]] bool begin(EraSite& original);
  // One drawn piece of work.
  [[nodiscard]] bool step(EraSite& site);
  // `midway` gets the records of the transaction while it is open.
  [[nodiscard]] bool transact(EraSite& site, const std::function<void(const RecordSet&)>& midway);
  // Each of these three writes to the topic that it has chosen.
  [[nodiscard]] bool add_partition(EraSite& site);
  [[nodiscard]] bool tier_a_topic(EraSite& site);
  // The job commits a part of a partition, and later all of it, which it then trims.
  [[nodiscard]] bool purge_input(EraSite& site);
  // Creates the topics of the job that turns orders into invoices.
  [[nodiscard]] bool begin_billing(EraSite& site);
  [[nodiscard]] bool bill(EraSite& site);
  // Every topic takes a transaction, and the mirror catches up.
  [[nodiscard]] bool end(EraSite& owner);

 private:
  [[nodiscard]] base::Rng& rng() { return world_->rng(); }
  [[nodiscard]] EraLedger& ledger() { return world_->ledger(); }
  [[nodiscard]] std::string any_topic(const EraSite& site);
  [[nodiscard]] RecordSet draw_records(const EraSite& site, const std::string& topic,
                                       std::size_t count);
  // Yields the error; empty without one.
  std::string send(EraSite& site, EraWrite write);
  void apply_settings(EraSite& site, const std::string& topic, const RecordSet& records);

  [[nodiscard]] bool create_topic(EraSite& site);
  [[nodiscard]] bool write(EraSite& site, const std::string& topic);
  [[nodiscard]] bool erase_keys(EraSite& site, const std::string& topic);
  [[nodiscard]] bool trim(EraSite& site, const std::string& topic);
  [[nodiscard]] bool switch_tier(EraSite& site, const std::string& topic);
  [[nodiscard]] bool switch_policy(EraSite& site, const std::string& topic);
  [[nodiscard]] bool switch_retention(EraSite& site, const std::string& topic);
  [[nodiscard]] bool begin_mirror(EraSite& original);
  [[nodiscard]] bool step_at_source();

  EraWorld* world_;
  EraOperator* person_;
  EraSite* source_ = nullptr;  // of the mirror, in some worlds
  int transaction_version_;
  std::size_t topics_ = 0;
};

}  // namespace moldau::sim
