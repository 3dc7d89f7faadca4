// HttpConnection serves the requests of one connection, one after the other, and is the Exchange
// of each. It reads ahead a little, so that it notices a peer who leaves during a request. Loop 0.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/secret.h"
#include "http/http_server.h"

namespace moldau::console {

class HttpConnection final : public Exchange {
 public:
  // `early`: its handshake began while the listener's TLS settings were provisional.
  HttpConnection(HttpServer& server, rt::ConnectionPtr connection, bool early);
  HttpConnection(const HttpConnection&) = delete;
  HttpConnection& operator=(const HttpConnection&) = delete;
  ~HttpConnection();

  rt::Task<> run();
  // Closes, unless a request that changes something has arrived whole and awaits its response.
  void begin_stop();
  void close();

  [[nodiscard]] rt::Loop& loop() const override { return *server_->loop_; }
  [[nodiscard]] broker::Admin& admin() const override { return *server_->admin_; }
  [[nodiscard]] const HttpRequest& request() const override { return now_.request; }
  [[nodiscard]] const std::string& parameter(std::string_view name) const override;
  [[nodiscard]] rt::StopToken token() override { return scope_.token(); }
  [[nodiscard]] bool closed() const override { return closed_; }
  [[nodiscard]] broker::HttpCaller& caller() override { return now_.caller; }
  [[nodiscard]] rt::Task<Refusable<broker::Principal>> admit(
      std::vector<broker::HttpRight> rights) override;
  [[nodiscard]] Refusable<void> count_for(const broker::Principal& principal) override;
  [[nodiscard]] Refusable<PooledClient*> pooled_client(std::string_view client_id) override;
  [[nodiscard]] rt::Task<Refusable<std::string>> read_body(std::size_t bytes_max) override;
  [[nodiscard]] Refusable<void> take_memory(std::size_t bytes) override;
  [[nodiscard]] rt::Task<Refusable<void>> begin_stream(Response first) override;
  [[nodiscard]] rt::Task<bool> write(std::string text) override;

 private:
  // What belongs to one request.
  struct Current {
    HttpRequest request;
    std::vector<HttpHeader> parameters;
    broker::HttpCaller caller;
    std::optional<broker::Principal> principal;
    std::vector<ClientPool::Lease> leases;
    std::size_t memory = 0;
    bool handled = false;                      // its handler runs, or its response is being sent
    bool busy = false;                         // in the server's count of that name
    bool admitted = false;                     // likewise
    std::string client_id = "moldau-console";  // or that of its last pooled client
    const HttpServer::Entry* vital = nullptr;  // that route, while it is under way
    bool body_unread = false;
    bool reading_body = false;
    bool streaming = false;
  };
  struct Login {
    base::Secret authorization;
    broker::Principal principal;
    base::Instant until;
    std::uint64_t logins_version = 0;
  };
  struct Deadline : rt::Timer {
    explicit Deadline(HttpConnection& owner);
    HttpConnection* connection;
  };

  rt::Task<> read_ahead();
  // False when the peer sends nothing more.
  rt::Task<bool> more_input();
  void close_after(std::optional<base::Duration> time);
  // Nothing when there is no further request.
  rt::Task<std::optional<HttpParse>> read_head(bool first);
  // False when the connection ends.
  rt::Task<bool> serve_request();
  rt::Task<bool> respond(Response response);
  void release();
  // Of the requests for that vital route, or with null of all others. In the last sixteenth, an
  // address must leave as many free as it has without a login.
  [[nodiscard]] bool lacks_room(const HttpServer::Entry* vital, base::PoolLevel level) const;
  // Closes a request that keeps the node waiting and has not logged in. False when there is none.
  bool close_a_stranger();
  rt::Task<Refusable<std::string>> read_raw_body(std::size_t bytes_max);
  [[nodiscard]] Refusable<HttpParse> take_body(ChunkedBody& chunks, std::string& body);
  rt::Task<> discard_input();

  HttpServer* server_;
  rt::ConnectionPtr connection_;
  bool early_;
  std::string input_;
  bool reads_head_ = false;  // a head may be longer than what is otherwise read ahead
  bool input_ended_ = false;
  bool closed_ = false;
  rt::Signal changed_;
  Deadline deadline_;
  Current now_;
  rt::Bill bill_;
  std::optional<Login> login_;
  rt::Scope scope_;  // last: its frames use the members above
};

}  // namespace moldau::console
