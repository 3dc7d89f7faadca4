// The parts of Exchange that follow from its others.
#include "console/route.h"

#include "base/json_text.h"
#include "base/result.h"
#include "console/client_pool.h"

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

Refusable<client::Cluster*> Exchange::kafka(std::string_view client_id) {
  return &TRY(pooled_client(client_id))->cluster;
}

}  // namespace moldau::console
