#include "security/quota_limits.h"

namespace moldau::security {

void QuotaLimits::set(const QuotaSubject& subject, double a_second) {
  OfClients* clients = nullptr;
  if (!subject.user) {
    clients = no_user_ ? &*no_user_ : &no_user_.emplace();
  } else if (subject.user->empty()) {
    clients = any_user_ ? &*any_user_ : &any_user_.emplace();
  } else {
    clients = &users_[*subject.user];
  }
  if (!subject.client_id) {
    clients->all = a_second;
  } else if (subject.client_id->empty()) {
    clients->any = a_second;
  } else {
    clients->by_id[*subject.client_id] = a_second;
  }
}

const double* QuotaLimits::OfClients::find(std::string_view client_id) const {
  if (client_id.empty()) return nullptr;
  const auto found = by_id.find(client_id);
  if (found != by_id.end()) return &found->second;
  return any ? &*any : nullptr;
}

std::optional<QuotaLimit> QuotaLimits::find(std::string_view user,
                                            std::string_view client_id) const {
  const auto own = users_.find(user);
  const OfClients* of_user = own == users_.end() ? nullptr : &own->second;
  for (const OfClients* clients : {of_user, any_user_ ? &*any_user_ : nullptr}) {
    if (clients == nullptr) continue;
    if (const double* limit = clients->find(client_id)) {
      return QuotaLimit{.owner = {.user = std::string(user), .client_id = std::string(client_id)},
                        .a_second = *limit};
    }
    if (clients->all) {
      return QuotaLimit{.owner = {.user = std::string(user), .client_id = {}},
                        .a_second = *clients->all};
    }
  }
  const double* limit = no_user_ ? no_user_->find(client_id) : nullptr;
  if (limit == nullptr) return std::nullopt;
  return QuotaLimit{.owner = {.user = {}, .client_id = std::string(client_id)}, .a_second = *limit};
}

}  // namespace moldau::security
