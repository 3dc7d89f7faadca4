// SchemaLedger remembers what the schema registries of a world have said. It finds an id that names
// two schemas, a schema that gets a second id, and an acknowledged registration that is gone. The
// first rule always holds. The other two do not hold for a registration that was acknowledged
// while the replica or the mirror that takes over was behind. Outside the seam: no clock, no rng.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/scenario/ledger.h"

namespace moldau::sim {

struct Registration {
  std::string subject;
  std::int64_t id = 0;
  std::string schema;  // any text that tells it from the others

  friend auto operator<=>(const Registration&, const Registration&) = default;
};

class SchemaLedger {
 public:
  explicit SchemaLedger(Problems& problems) : problems_(&problems) {}

  // While true, new registrations may be given up by an unclean election or a failover.
  void set_at_risk(bool at_risk) { at_risk_ = at_risk; }
  void acknowledged(const Registration& registration);
  // Any registry has given this schema for the id.
  void served(std::int64_t id, const std::string& schema);
  // The registry that takes changes does not know the id, which was acknowledged before the read.
  void unknown(std::int64_t id);
  // All that a registry has, while nobody registers. Yields how many were given up.
  std::size_t listed(const std::vector<Registration>& all);

  // In the order of their acknowledgements, with those at risk.
  [[nodiscard]] const std::vector<Registration>& registrations() const { return registrations_; }

 private:
  Problems* problems_;
  bool at_risk_ = false;
  std::vector<Registration> registrations_;
  std::set<Registration> lasting_;
  std::map<std::string, std::int64_t> lasting_ids_;  // by schema
  std::map<std::int64_t, std::string> schemas_;      // by id
};

}  // namespace moldau::sim
