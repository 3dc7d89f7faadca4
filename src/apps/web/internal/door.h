// Door lets a request into the API: by a session's cookie, or as any other route under /v1. Loop 0.
#pragma once

#include <string>

#include "http/route.h"
#include "web/internal/sessions.h"

namespace moldau::web {

class Door {
 public:
  // A browser sends a host's cookies to all its ports, so each node has a name of its own.
  explicit Door(std::int32_t node_id) : cookie_("moldau-" + std::to_string(node_id)) {}

  // May be called again while a stream lasts.
  [[nodiscard]] rt::Task<console::Refusable<broker::Principal>> admit(console::Exchange* exchange);
  [[nodiscard]] bool has_session(console::Exchange& exchange);
  // Both yield the header that sets the cookie.
  [[nodiscard]] rt::Task<console::Refusable<console::HttpHeader>> log_in(
      console::Exchange* exchange);
  [[nodiscard]] console::HttpHeader log_out(console::Exchange& exchange);

 private:
  [[nodiscard]] std::string cookie_name(console::Exchange& exchange) const;
  [[nodiscard]] std::string token_of(console::Exchange& exchange) const;
  [[nodiscard]] console::HttpHeader set_cookie(console::Exchange& exchange,
                                               const std::string& token) const;

  std::string cookie_;
  Sessions sessions_;
};

}  // namespace moldau::web
