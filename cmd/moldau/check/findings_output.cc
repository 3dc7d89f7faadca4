#include "cmd/moldau/check/findings_output.h"

#include <algorithm>
#include <array>
#include <iostream>

#include "base/text.h"
#include "cmd/moldau/common/text_escape.h"

namespace moldau::cmd {
namespace {

std::string gravity_text(survey::Gravity gravity) {
  constexpr std::array<Colour, 3> kColours{Colour::kRed, Colour::kYellow, Colour::kBlue};
  return coloured(to_string(gravity), kColours[static_cast<std::size_t>(gravity)]);
}

void print_finding(const survey::Finding& finding) {
  std::cout << gravity_text(finding.gravity) << "  "
            << coloured(escaped(finding.what), Colour::kBold);
  if (!finding.where.empty()) std::cout << "  (" << escaped(finding.where) << ")";
  std::cout << "\n    " << printable(finding.why) << "\n    fix: " << printable(finding.fix)
            << "\n    more: moldau help " << finding.rule << "\n\n";
}

}  // namespace

boost::json::array findings_document(const survey::Findings& findings) {
  boost::json::array documents;
  for (const survey::Finding& finding : findings) {
    documents.push_back(boost::json::object{{"gravity", to_string(finding.gravity)},
                                            {"rule", finding.rule.row().name},
                                            {"where", finding.where},
                                            {"what", finding.what},
                                            {"why", finding.why},
                                            {"fix", finding.fix},
                                            {"manual", finding.rule.row().section}});
  }
  return documents;
}

void print_findings(const survey::Findings& findings, bool brief) {
  if (findings.empty()) {
    std::cout << coloured("Nothing unsafe or odd was found.", Colour::kGreen) << "\n";
    return;
  }
  std::array<std::size_t, 3> counts{};
  for (const survey::Finding& finding : findings) {
    ++counts[static_cast<std::size_t>(finding.gravity)];
    if (!brief || finding.gravity != survey::Gravity::kNote) print_finding(finding);
  }
  std::cout << base::counted(counts[0], "danger") << ", " << base::counted(counts[1], "warning")
            << ", " << base::counted(counts[2], "note") << "\n";
}

bool only_notes(const survey::Findings& findings) {
  return std::ranges::all_of(findings, [](const survey::Finding& finding) {
    return finding.gravity == survey::Gravity::kNote;
  });
}

}  // namespace moldau::cmd
