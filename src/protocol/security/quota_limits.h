// QuotaLimits are the limits of one kind (bytes written, bytes read, time) and find the one that
// holds for a user and a client id. Of the eight forms that an entity may have the most precise
// one wins (KIP-55):
//   user and client id; user and any client; user; any user and client id; any user and any client;
//   any user; client id; any client.
// An answer names who shares the limit: all clients of a user, all with a client id, or the pair.
// A client without an id is subject to limits of its user only. Immutable once it is shared.
// Source: ClientQuotaManager.java (4.4).
#pragma once

#include <compare>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace moldau::security {

// Whom a limit is for. Nothing: the part is not looked at; an empty name: all that have no limit of
// their own.
struct QuotaSubject {
  std::optional<std::string> user;
  std::optional<std::string> client_id;
};

// Who shares one rate; an empty part is not told apart.
struct QuotaOwner {
  std::string user;
  std::string client_id;

  friend auto operator<=>(const QuotaOwner&, const QuotaOwner&) = default;
  friend bool operator==(const QuotaOwner&, const QuotaOwner&) = default;
};

struct QuotaLimit {
  QuotaOwner owner;
  double a_second = 0;
};

class QuotaLimits {
 public:
  void set(const QuotaSubject& subject, double a_second);
  [[nodiscard]] bool empty() const { return users_.empty() && !any_user_ && !no_user_; }
  [[nodiscard]] std::optional<QuotaLimit> find(std::string_view user,
                                               std::string_view client_id) const;

 private:
  // The limits that name the same user, or none.
  struct OfClients {
    std::map<std::string, double, std::less<>> by_id;
    std::optional<double> any;
    std::optional<double> all;  // together

    [[nodiscard]] const double* find(std::string_view client_id) const;
  };

  std::map<std::string, OfClients, std::less<>> users_;
  std::optional<OfClients> any_user_;
  std::optional<OfClients> no_user_;
};

}  // namespace moldau::security
