#include "sim/scenario/era_rules.h"

#include <utility>

#include "client/group_admin.h"
#include "config/protection.h"
#include "tier/manifest.h"
#include "tier/names.h"

namespace moldau::sim {
namespace {

rt::Task<client::ClientResult<std::vector<client::CommittedOffset>>> offsets_of_billing(
    client::Cluster* cluster) {
  client::GroupAdmin groups(*cluster);
  co_return co_await groups.committed(base::GroupId(kEraBilling));
}

}  // namespace

// The manifests of these worlds are too short for pages.
EraRules::Stored EraRules::stored() const {
  Stored found;
  const std::string folder = tier::cluster_prefix(world_->cluster_id());
  for (const auto& [key, object] : world_->store().objects()) {
    const std::string prefix = key.substr(0, key.rfind('/') + 1);
    if (!key.starts_with(folder) || key != tier::manifest_key(prefix)) continue;
    const auto manifest = tier::decode<tier::Manifest>(object.bytes.span());
    const auto id =
        base::Uuid::parse(key.substr(folder.size(), key.find('/', folder.size()) - folder.size()));
    if (!id || !manifest || manifest->state != tier::State::kLive) continue;
    if (manifest->topic.view() == kEraInvoices) {
      found.holds_invoices =
          config::protection_of({manifest->settings.begin(), manifest->settings.end()}).is_held();
    }
    for (const tier::Segment& segment : manifest->segments) {
      RecordSet records =
          world_->in_object(tier::object_key(prefix, segment.id, tier::kBatchesSuffix));
      std::erase_if(records, [&](std::size_t number) {
        const base::Offset offset = world_->ledger().at(number).offset;
        return offset < manifest->start || offset >= manifest->end;
      });
      found.records[base::TopicId(*id)] += records;
    }
  }
  return found;
}

void EraRules::add_bill(std::size_t order, RecordSet invoices) {
  bills_[order] = std::move(invoices);
}

bool EraRules::after_sync(const EraSite& site) {
  const EraLedger& ledger = world_->ledger();
  const RecordSet lacking = (site.history.held & world_->tiered_at(site) & ledger.owed()) -
                            world_->in_store() - site.history.in_gaps;
  return lacking.empty() ||
         world_->fail("a sync succeeds, and the store lacks " + ledger.text_of(lacking));
}

bool EraRules::keeps_hold(const EraSite& site, const Stored& before) {
  return !before.holds_invoices || !site.setting(kEraInvoices, config::kHoldsKey).empty() ||
         world_->fail(site.name() + " has the invoices without their hold");
}

// The readers of a mirror stop at the cut of its link, so the ledger does not know all that it has.
bool EraRules::after_take_over(const EraSite& copy, const Stored& before) {
  const EraLedger& ledger = world_->ledger();
  RecordSet lacking;
  for (const auto& [id, records] : before.records) {
    if (copy.image()->topic(id) != nullptr) lacking += records & ledger.owed();
  }
  lacking = lacking - copy.history.held - copy.history.undecided - ledger.of_topic(kEraMirror);
  if (!lacking.empty()) {
    return world_->fail(copy.name() + " takes over, and lacks " + ledger.text_of(lacking));
  }
  return keeps_hold(copy, before);
}

bool EraRules::after_restore(const EraSite& site, const RecordSet& served, const RecordSet& known,
                             const Stored& before) {
  EraLedger& ledger = world_->ledger();
  const RecordSet absent = (known & ledger.owed()) - served - ledger.of_topic(kEraMirror);
  if (const RecordSet synced = absent & ledger.synced.held; !synced.empty()) {
    return world_->fail("a restore succeeds, and lacks " + ledger.text_of(synced));
  }
  return keeps_hold(site, before);
}

bool EraRules::skips_no_work(const EraSite& site, const RecordSet& served, const RecordSet& known) {
  EraLedger& ledger = world_->ledger();
  if (bills_.empty()) return true;
  const auto offsets = world_->ask(site, &offsets_of_billing);
  if (!offsets) return world_->fail("the job's offsets: " + offsets.error().message);
  for (const auto& [order, invoices] : bills_) {
    // Also those that were lost with their cluster.
    const RecordSet undone = (invoices & known) - served;
    if (!served.contains(order) || undone.empty()) continue;
    if (!offsets->empty() && offsets->front().offset > ledger.at(order).offset) {
      return world_->fail("a restored job skips the work for " + ledger.text_of(undone));
    }
    world_->mark("restored job repeats its work");
  }
  return true;
}

bool EraRules::after_removal(const Stored& before) {
  if (!before.holds_invoices) return true;
  RecordSet gone;
  for (const auto& [id, records] : before.records) gone += records;
  gone = (gone & world_->ledger().of_topic(kEraInvoices)) - world_->in_store();
  world_->mark("removal spares a held topic");
  return gone.empty() || world_->fail("a removal deletes " + world_->ledger().text_of(gone));
}

}  // namespace moldau::sim
