#include "sim/scenario/schema_ledger.h"

#include <algorithm>

#include <fmt/core.h>

namespace moldau::sim {

void SchemaLedger::acknowledged(const Registration& registration) {
  served(registration.id, registration.schema);
  const auto before = lasting_ids_.find(registration.schema);
  if (before != lasting_ids_.end() && before->second != registration.id) {
    problems_->add(fmt::format("the schema {} has the id {}, and gets the id {}",
                               registration.schema, before->second, registration.id));
  }
  if (std::ranges::count(registrations_, registration) == 0) registrations_.push_back(registration);
  if (at_risk_) return;
  lasting_.insert(registration);
  lasting_ids_.emplace(registration.schema, registration.id);
}

void SchemaLedger::served(std::int64_t id, const std::string& schema) {
  const std::string& first = schemas_.emplace(id, schema).first->second;
  if (first == schema) return;
  problems_->add(fmt::format("the id {} names two schemas: {} and {}", id, first, schema));
}

void SchemaLedger::unknown(std::int64_t id) {
  if (std::ranges::count(lasting_, id, &Registration::id) == 0) return;
  problems_->add(fmt::format("the registry does not know the acknowledged id {}", id));
}

std::size_t SchemaLedger::listed(const std::vector<Registration>& all) {
  for (const Registration& one : all) served(one.id, one.schema);
  std::size_t given_up = 0;
  for (const Registration& one : registrations_) {
    if (std::ranges::count(all, one) > 0) continue;
    if (lasting_.contains(one)) {
      problems_->add(fmt::format("the subject {} has lost the acknowledged schema {} with id {}",
                                 one.subject, one.schema, one.id));
    } else {
      ++given_up;
    }
  }
  return given_up;
}

}  // namespace moldau::sim
