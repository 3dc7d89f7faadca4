// The table of the API, and what surrounds each call: its login, its client, and streams of events.
#include "web/routes.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <memory>

#include "base/json_values.h"
#include "manual/pages.h"
#include "rt/scope.h"
#include "rt/sleep.h"
#include "rt/work.h"
#include "survey/settings_rules.h"
#include "web/internal/assets.h"
#include "web/internal/door.h"
#include "web/internal/manual_search.h"
#include "web/internal/views.h"

namespace moldau::web {
namespace {

using console::Exchange;
using console::Outcome;
using console::Response;

// Views that run at a time on a node, and of these such that read records. Others wait.
constexpr std::size_t kLooksMax = 16;
constexpr std::size_t kScansMax = 4;
constexpr std::size_t kChangeBodyBytesMax = std::size_t{1} << 20;
constexpr std::size_t kChangeValuesMax = 10'000;
// A value of a change: parsed, and as an entry of a request and of its response.
constexpr std::size_t kChangeValueBytes = 256;
// A broker that hangs holds a view up for so long.
constexpr auto kViewTimeout = std::chrono::seconds(5);
constexpr auto kChangeTimeout = std::chrono::seconds(30);
// Proxies end a stream that is silent.
constexpr auto kHeartbeatPeriod = std::chrono::seconds(10);

struct ApiRow {
  std::string_view method;  // all but GET need moldau.console.write
  std::string_view path;
  rt::Task<Reply> (*serve)(Call*);
};

constexpr ApiRow kApiRows[] = {
    {"GET", "/v1/cluster", view_cluster},
    {"GET", "/v1/load", view_load},
    {"GET", "/v1/moves", view_moves},
    {"GET", "/v1/topics", view_topics},
    {"POST", "/v1/topics", create_topic},
    {"GET", "/v1/topics/{topic}", view_topic},
    {"DELETE", "/v1/topics/{topic}", delete_topic},
    {"GET", "/v1/topics/{topic}/settings", view_topic_settings},
    {"PATCH", "/v1/topics/{topic}/settings", change_topic_settings},
    {"GET", "/v1/topics/{topic}/records", view_records},
    {"GET", "/v1/topics/{topic}/histogram", view_histogram},
    {"POST", "/v1/topics/{topic}/produce", produce_record},
    {"GET", "/v1/topics/{topic}/lookup", view_key},
    {"POST", "/v1/topics/{topic}/fork", fork_topic},
    {"GET", "/v1/groups", view_groups},
    {"GET", "/v1/groups/{group}", view_group},
    {"DELETE", "/v1/groups/{group}", delete_group},
    {"POST", "/v1/groups/{group}/reset", reset_group},
    {"GET", "/v1/transactions", view_transactions},
    {"GET", "/v1/links", view_links},
    {"GET", "/v1/residency", view_residency},
    {"GET", "/v1/users", view_users},
    {"POST", "/v1/users", set_user},
    {"DELETE", "/v1/users/{user}", delete_user},
    {"GET", "/v1/acls", view_acls},
    {"POST", "/v1/acls", create_acl},
    {"POST", "/v1/acls/remove", remove_acl},
    {"GET", "/v1/subjects", view_subjects},
    {"GET", "/v1/subjects/{subject}", view_subject},
};

// The first segments of the addresses that pages/app.js knows.
constexpr std::string_view kPagePaths[] = {"",      "topics", "groups",    "transactions",
                                           "moves", "links",  "residency", "users",
                                           "acls",  "audit",  "subjects",  "manual"};

constexpr std::string_view kManualFolder = "/assets/manual/";

constexpr std::string_view kSecurityPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

struct Web {
  Web(rt::Loop& loop, WebOptions given)
      : options(std::move(given)),
        door(options.node_id),
        looks(loop, kLooksMax, kLooksMax - 1),
        scans(loop, kScansMax, kScansMax),
        manual_searches(loop) {}

  WebOptions options;
  Door door;
  rt::Turns looks;
  rt::Turns scans;
  rt::Turns manual_searches;  // one at a time, since each builds an index of its own
};

Response guarded(Response response, std::string_view caching = "no-store") {
  response.headers.push_back({"Cache-Control", std::string(caching)});
  response.headers.push_back({"Content-Security-Policy", std::string(kSecurityPolicy)});
  response.headers.push_back({"Cross-Origin-Resource-Policy", "same-origin"});
  response.headers.push_back({"Referrer-Policy", "same-origin"});
  return response;
}

Response json_response(const json::object& document) {
  return guarded({.body = json_text(document) + "\n"});
}

// The caller's Kafka client. It is closed as soon as the caller has left, which ends every call.
class CallerClient {
 public:
  CallerClient(Exchange& exchange, client::ClusterOptions options)
      : cluster_(exchange.loop(), std::move(options)),
        over_(exchange.loop()),
        scope_(exchange.loop()) {
    scope_.spawn(close_when_over(exchange.token()));
  }
  [[nodiscard]] client::Cluster* cluster() { return &cluster_; }
  void end() { over_.set(); }
  rt::Task<> close() {
    end();
    co_await scope_.join();
  }

 private:
  rt::Task<> close_when_over(rt::StopToken token) {
    co_await over_.wait(token);
    co_await cluster_.close();
  }

  client::Cluster cluster_;
  rt::Event over_;
  rt::Scope scope_;
};

Refusable<client::ClusterOptions> client_options_of(Exchange& exchange, broker::Principal principal,
                                                    base::Duration timeout) {
  auto options =
      exchange.admin().client_options(exchange.loop(), {.principal = std::move(principal),
                                                        .peer = exchange.caller().peer,
                                                        .client_id = "moldau-console"});
  if (!options) {
    return refusal(501, "This node is only a controller: open the console of a broker.");
  }
  options->call_timeout = options->channel.request_timeout = timeout;
  options->patience = options->channel.connect_timeout = timeout / 2;
  options->create_topics = false;
  return std::move(*options);
}

// Nothing when the target is not the row's.
std::optional<Call> call_of(Web& web, Exchange& exchange, const ApiRow& row,
                            std::string_view target) {
  const auto parameters = console::match_path(row.path, console::target_path(target));
  if (!parameters) return std::nullopt;
  Call call;
  call.admin = &exchange.admin();
  call.confidential = exchange.caller().tls || survey::is_loopback(exchange.caller().peer.host);
  call.scans = &web.scans;
  call.query = console::query_pairs(target);
  if (!parameters->empty()) call.name = parameters->front().value;
  // A browser would take the names "." and ".." out of the path, and "" cannot stand there.
  if (!row.path.contains("{topic}") && call.name == "-")
    call.name = call.text("name").value_or("-");
  return call;
}

rt::Task<Refusable<json::object>> read_change(Exchange* exchange) {
  if (exchange->request().method == "DELETE") co_return json::object();
  // A form of another site cannot send this type.
  if (exchange->request().media_type() != console::kJsonType) {
    co_return refusal(415, "Send the body as application/json.");
  }
  const std::string text = CO_TRY(co_await exchange->read_body(kChangeBodyBytesMax));
  const std::size_t values = base::count_json_values(text);
  if (values > kChangeValuesMax) {
    co_return refusal(413, "The body has more than " + std::to_string(kChangeValuesMax) +
                               " values of JSON. Nothing was changed: send it in parts.");
  }
  CO_TRY(exchange->take_memory(text.size() + (values * kChangeValueBytes)));
  json::error_code error;
  json::value body = json::parse(text, error);
  if (error) co_return refusal(400, "The body is not JSON: " + error.message() + ".");
  if (!body.is_object()) co_return refusal(400, "The body must be a JSON object.");
  co_return std::move(body.get_object());
}

rt::Task<Reply> take_turn(Web* web, const ApiRow* row, Call* call) {
  const auto turn = co_await web->looks.take(call->cluster->token());
  if (!turn) co_return refusal(client::Cluster::stopped());
  co_return co_await row->serve(call);
}

rt::Task<Outcome> serve_call(Web* web, const ApiRow* row, Exchange* exchange) {
  const broker::Principal principal = CO_TRY(co_await web->door.admit(exchange));
  const bool changes = row->method != "GET";
  if (changes && !web->options.write) {
    co_return refusal(
        403,
        "The console is read-only. To allow changes, set moldau.console.write=true on the node.");
  }
  Call call = call_of(*web, *exchange, *row, exchange->request().target).value_or(Call());
  if (changes) call.body = CO_TRY(co_await read_change(exchange));
  auto options =
      CO_TRY(client_options_of(*exchange, principal, changes ? kChangeTimeout : kViewTimeout));
  CallerClient client(*exchange, std::move(options));
  call.cluster = client.cluster();
  Reply reply = co_await take_turn(web, row, &call);
  co_await client.close();
  if (!reply) co_return guarded(std::move(reply.error()));
  co_return json_response(*reply);
}

// Asks some views again and again, and sends each document that differs from the one before. A view
// waits while its last document is being sent, so a slow browser makes nothing pile up.
class EventStream {
 public:
  // The caller was admitted at `logins_version`.
  EventStream(Web& web, Exchange& exchange, CallerClient& client, std::uint64_t logins_version)
      : web_(&web),
        exchange_(&exchange),
        client_(&client),
        logins_version_(logins_version),
        writing_(exchange.loop()) {}

  rt::Task<> follow(std::size_t index, const ApiRow* row, Call* call) {
    std::string sent;
    for (bool goes_on = true; goes_on;) {
      const Reply reply = co_await take_turn(web_, row, call);
      if (client_->cluster()->closing()) break;
      const int status = reply ? 200 : reply.error().status;
      std::string body = reply ? json_text(*reply) : reply.error().body;
      std::erase(body, '\n');
      if (body != sent) {
        co_await send("data: {\"view\":" + std::to_string(index) +
                      ",\"status\":" + std::to_string(status) + ",\"body\":" + body + "}\n\n");
        sent = std::move(body);
      }
      // Asking again would only fill the audit trail with denials.
      goes_on = status != 400 && status != 403 && co_await rest(call->pause);
    }
  }

  // Until the caller has left, or its login has ended.
  rt::Task<> keep_alive() {
    base::Instant checked = exchange_->loop().now();
    const bool has_session = web_->door.has_session(*exchange_);
    while (co_await rest(kHeartbeatPeriod)) {
      co_await send(":\n\n");
      if (!has_session && exchange_->loop().now() - checked < kLoginCheckPeriod) continue;
      checked = exchange_->loop().now();
      if (!co_await web_->door.admit(exchange_)) client_->end();
    }
  }

 private:
  rt::Task<bool> rest(base::Duration time) {
    co_return co_await rt::sleep_for(exchange_->loop(), time, client_->cluster()->token());
  }
  rt::Task<> send(std::string text) {
    const auto guard = co_await writing_.lock();
    if (client_->cluster()->closing()) co_return;
    const std::uint64_t version = exchange_->admin().logins_version();
    if (std::exchange(logins_version_, version) != version &&
        !co_await web_->door.admit(exchange_)) {
      co_return client_->end();
    }
    if (!co_await exchange_->write(std::move(text))) client_->end();
  }

  Web* web_;
  Exchange* exchange_;
  CallerClient* client_;
  std::uint64_t logins_version_;
  rt::Mutex writing_;
};

using Followed = std::deque<std::pair<const ApiRow*, Call>>;

Refusable<Followed> followed_views(Web& web, Exchange& exchange) {
  Followed views;
  for (const auto& [name, target] : console::query_pairs(exchange.request().target)) {
    if (name != "view") continue;
    const std::size_t before = views.size();
    for (const ApiRow& row : kApiRows) {
      const bool is_new =
          std::ranges::find(views, &row, &Followed::value_type::first) == views.end();
      auto call =
          row.method == "GET" && is_new ? call_of(web, exchange, row, target) : std::nullopt;
      if (call) views.emplace_back(&row, std::move(*call));
    }
    if (views.size() == before) {
      return refusal(400,
                     "Each view must be a route of /v1/openapi.json, and may be named only once.");
    }
  }
  if (views.empty()) return refusal(400, "Name what to follow, as in ?view=/v1/cluster.");
  return views;
}

rt::Task<Outcome> serve_events(Web* web, Exchange* exchange) {
  const std::uint64_t logins_version = exchange->admin().logins_version();
  const broker::Principal principal = CO_TRY(co_await web->door.admit(exchange));
  Followed views = CO_TRY(followed_views(*web, *exchange));
  auto options = CO_TRY(client_options_of(*exchange, principal, kViewTimeout));
  Response head = guarded({.content_type = "text/event-stream", .body = ":\n\n"});
  head.headers.push_back({"X-Accel-Buffering", "no"});
  CO_TRY(co_await exchange->begin_stream(std::move(head)));
  CallerClient client(*exchange, std::move(options));
  EventStream stream(*web, *exchange, client, logins_version);
  rt::Scope scope(exchange->loop());
  for (std::size_t i = 0; i < views.size(); ++i) {
    views[i].second.cluster = client.cluster();
    rt::Bill* bill = co_await rt::CurrentBill();
    scope.spawn(stream.follow(i, views[i].first, &views[i].second).billed_to(bill));
  }
  co_await stream.keep_alive();
  co_await scope.join();
  co_await client.close();
  co_return Response{};
}

rt::Task<Outcome> serve_session(Web* web, Exchange* exchange) {
  const std::string method = exchange->request().method;
  if (method == "POST") {
    Response response = json_response({});
    response.headers.push_back(CO_TRY(co_await web->door.log_in(exchange)));
    co_return response;
  }
  const broker::Principal principal = CO_TRY(co_await web->door.admit(exchange));
  if (method == "DELETE") {
    Response response = json_response({});
    response.headers.push_back(web->door.log_out(*exchange));
    co_return response;
  }
  co_return json_response({{"principal", principal.to_string()},
                           {"session", web->door.has_session(*exchange)},
                           {"write", web->options.write},
                           {"node", web->options.node_id},
                           {"bootstrap", web->options.bootstrap},
                           {"version", web->options.version}});
}

Response file_response(const Exchange& exchange, const Asset& file) {
  Response response = guarded({.content_type = std::string(file.content_type)}, "no-cache");
  response.headers.push_back({"ETag", std::string(file.etag)});
  if (exchange.request().header("if-none-match") == file.etag) response.status = 304;
  if (response.status != 304) response.body = file.bytes;
  return response;
}

// A page as Markdown. The folder itself lists the paths of all pages.
Outcome manual_response(const Exchange& exchange, std::string_view path) {
  std::string paths;
  for (const manual::Page& page : manual::pages()) paths.append(page.path).push_back('\n');
  const auto page = std::ranges::find(manual::pages(), path, &manual::Page::path);
  if (!path.empty() && page == manual::pages().end()) {
    return refusal(404,
                   "The manual has no such page: " + std::string(kManualFolder) + " lists them.");
  }
  const std::string_view text = path.empty() ? std::string_view(paths) : page->text;
  const std::string etag = '"' + std::to_string(std::hash<std::string_view>()(text)) + '"';
  return file_response(
      exchange,
      {.name = path, .content_type = "text/plain; charset=utf-8", .etag = etag, .bytes = text});
}

// Unlike the manual's pages, a search costs CPU and so needs the login. It is no row of kApiRows,
// because a node that is only a controller serves it too.
rt::Task<Outcome> serve_manual_search(Web* web, Exchange* exchange) {
  CO_TRY(co_await web->door.admit(exchange));
  std::string text;
  for (const auto& [name, value] : console::query_pairs(exchange->request().target)) {
    if (name == "search") text = value;
  }
  if (text.size() > kManualSearchBytesMax) {
    co_return refusal(400, "The search has more than " + std::to_string(kManualSearchBytesMax) +
                               " bytes. Search for a few of its words.");
  }
  const auto turn = co_await web->manual_searches.take(exchange->token());
  if (!turn) co_return refusal(client::Cluster::stopped());
  co_return json_response(co_await rt::run_work(
      exchange->loop(), [text = std::move(text)] { return search_manual(text); }));
}

// The pages hold no data, and the login is one of them: everybody gets them.
rt::Task<Outcome> serve_file(Web*, Exchange* exchange) {
  const std::string_view path = console::target_path(exchange->request().target);
  if (path.starts_with(kManualFolder)) {
    co_return manual_response(*exchange, path.substr(kManualFolder.size()));
  }
  const std::string_view rest = path.substr(std::min<std::size_t>(1, path.size()));
  const std::string_view first = rest.substr(0, rest.find('/'));
  const bool is_page = std::ranges::find(kPagePaths, first) != std::end(kPagePaths);
  std::string_view name;
  if (path == "/v1/openapi.json") {
    name = "openapi.json";
  } else if (path.starts_with("/assets/")) {
    name = path.substr(path.find('/', 1) + 1);
  } else if (is_page || (first != "v1" && exchange->request().header("accept").contains("html"))) {
    name = "index.html";
  }
  const auto asset = std::ranges::find(assets(), name, &Asset::name);
  if (asset == assets().end()) {
    co_return refusal(404, "There is no such route: /v1/openapi.json lists them.");
  }
  if (name != "index.html" || is_page) co_return file_response(*exchange, *asset);
  Response response = guarded({.content_type = std::string(asset->content_type)}, "no-cache");
  response.status = 404;
  response.body = asset->bytes;
  co_return response;
}

}  // namespace

void add_routes(console::Console& console, rt::Loop& loop, WebOptions options) {
  const auto web = std::make_shared<Web>(loop, std::move(options));
  const auto add = [&](const char* method, const char* path,
                       rt::Task<Outcome> (*serve)(Web*, Exchange*)) {
    console.add({method, path, [web, serve] [[clang::coro_wrapper]] (Exchange * exchange) {
                   return serve(web.get(), exchange);
                 }});
  };
  for (const ApiRow& row : kApiRows) {
    console.add({std::string(row.method), std::string(row.path),
                 [web, of = &row] [[clang::coro_wrapper]] (Exchange * exchange) {
                   return serve_call(web.get(), of, exchange);
                 }});
  }
  add("GET", "/v1/events", serve_events);
  add("GET", "/v1/manual", serve_manual_search);
  for (const char* method : {"GET", "POST", "DELETE"}) add(method, "/v1/session", serve_session);
  add("GET", "/{path...}", serve_file);
}

}  // namespace moldau::web
