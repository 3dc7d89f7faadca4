// Prints what `moldau check` has found.
#pragma once

#include "cmd/moldau/common/output.h"
#include "survey/finding.h"

namespace moldau::cmd {

[[nodiscard]] boost::json::array findings_document(const survey::Findings& findings);
// With their counts at the end. `brief` leaves out the notes.
void print_findings(const survey::Findings& findings, bool brief);
[[nodiscard]] bool only_notes(const survey::Findings& findings);

}  // namespace moldau::cmd
