// The end of a world whose storage goes back: spare clusters restore what the commands name, and
// each record that is owed must turn up. Called from outside the loops.
#pragma once

#include "sim/scenario/era_operator.h"

namespace moldau::sim {

// Right after the only twin has become safe, or was refused the store. `known`: the records of the
// cluster that has written the store last. `unmarked`: records of transactions whose markers a
// fault may have taken, so that a restore has their bytes, and aborts them. False with a problem.
[[nodiscard]] bool audit_eras(EraWorld& world, EraOperator& person, const RecordSet& known,
                              const RecordSet& unmarked);

}  // namespace moldau::sim
