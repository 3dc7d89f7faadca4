// The parts of Exchange that follow from its others.
#include "http/route.h"

#include "base/json_text.h"
#include "base/result.h"
#include "http/client_pool.h"

namespace moldau::console {

std::unexpected<Response> refusal(int status, std::string_view sentence) {
  Response response{.status = status, .body = "{\"error\":"};
  base::append_json_string(response.body, sentence);
  response.body += "}\n";
  if (status == 429 || status == 503) response.headers.push_back({"Retry-After", "1"});
  return std::unexpected(std::move(response));
}

std::optional<std::string> Exchange::query(std::string_view name) const {
  for (HttpHeader& pair : query_pairs(request().target)) {
    if (pair.name == name) return std::move(pair.value);
  }
  return std::nullopt;
}

// Browsers send no Origin with the GET of an image or a script, and tell the page if it has loaded.
Refusable<void> Exchange::check_site() const {
  const std::string_view site = request().header("sec-fetch-site");
  if (site != "cross-site" && site != "same-site") return {};
  return refusal(403, "Pages of other sites may not ask this node.");
}

Refusable<client::Cluster*> Exchange::kafka(std::string_view client_id) {
  return &TRY(pooled_client(client_id))->cluster;
}

}  // namespace moldau::console
