#include "io/internal/loop_kerberos.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <netdb.h>
#include <optional>
#include <sys/mman.h>
#include <unistd.h>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/result.h"
#include "base/text.h"
#include "io/internal/address.h"
#include "io/internal/descriptor.h"
#include "io/internal/event_loop.h"
#include "io/internal/kerberos_ticket.h"
#include "io/internal/shared.h"

namespace moldau::io::internal {
namespace {

using HeldTicketRef = std::shared_ptr<const HeldTicket>;
using TicketOrWhy = std::expected<HeldTicketRef, std::string>;

std::string lower_case_host(std::string host) {
  host = base::lower(host);
  if (host.ends_with('.')) host.pop_back();
  return host;
}

// As Kafka's Java client names a host, since the principals of a cluster were made for that: an
// address by its reverse lookup, and a name by its canonical name only if that adds a domain. So
// the alias of a load balancer stays what it is.
std::string java_name_of_host(const std::string& host) {
  if (const auto address = numeric_address({.host = host, .port = 0})) {
    std::array<char, NI_MAXHOST> name{};
    const int failed = ::getnameinfo(address->get(), address->length, name.data(), NI_MAXHOST,
                                     nullptr, 0, NI_NAMEREQD);
    return failed == 0 ? lower_case_host(name.data()) : host;
  }
  const addrinfo hints{.ai_flags = AI_CANONNAME};
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) return host;
  const std::string full = lower_case_host(found->ai_canonname ? found->ai_canonname : "");
  ::freeaddrinfo(found);
  return full.starts_with(host + ".") ? full : host;
}

// The calls for one ticket. They block.
class TicketRequest {
 public:
  explicit TicketRequest(KerberosCalls calls)
      : calls_(std::move(calls)), library_(calls_.library), context_(calls_.context.get()) {}

  TicketOrWhy from_keytab(const base::KerberosIdentity& who) {
    const bool sent = !who.keytab_content.empty();
    const Descriptor memory(sent ? ::memfd_create("keytab", MFD_CLOEXEC) : -1);
    std::string name = who.keytab.value_or("");
    if (sent) {
      // The library reads keytabs only by name, and these keys must reach no disk.
      const std::string& bytes = who.keytab_content.reveal();
      if (!memory.valid() || ::write(memory.get(), bytes.data(), bytes.size()) < 0) {
        TRY(calls_.check(errno));
      }
      name = "FILE:/proc/self/fd/" + std::to_string(memory.get());
    }
    krb5_keytab keytab = nullptr;
    TRY(calls_.check(name.empty() ? library_->krb5_kt_default(context_, &keytab)
                                  : library_->krb5_kt_resolve(context_, name.c_str(), &keytab)));
    const auto open_keytab = calls_.own(keytab, library_->krb5_kt_close);
    // Else a file that cannot be read would be noticed only when the KDC has responded.
    krb5_kt_cursor cursor = nullptr;
    TRY(calls_.check(library_->krb5_kt_start_seq_get(context_, keytab, &cursor)));
    library_->krb5_kt_end_seq_get(context_, keytab, &cursor);

    krb5_get_init_creds_opt* options = nullptr;
    TRY(calls_.check(library_->krb5_get_init_creds_opt_alloc(context_, &options)));
    const auto owned_options = calls_.own(options, library_->krb5_get_init_creds_opt_free);
    if (sent) {
      // A certificate that krb5.conf names for PKINIT would stand in for a wrong key.
      TRY(calls_.check(library_->krb5_get_init_creds_opt_set_pa(
          context_, options, "X509_user_identity", "FILE:/dev/null")));
    }
    const auto client = TRY(parse(who.principal));
    krb5_creds ticket{};
    TRY(calls_.check(library_->krb5_get_init_creds_keytab(context_, &ticket, client.get(), keytab,
                                                          0, nullptr, options)));
    return std::make_shared<const HeldTicket>(calls_, ticket, sent);
  }

  // It may have expired.
  TicketOrWhy from_cache(const std::string& name, const std::string& principal) {
    krb5_ccache cache = nullptr;
    TRY(calls_.check(name.empty() ? library_->krb5_cc_default(context_, &cache)
                                  : library_->krb5_cc_resolve(context_, name.c_str(), &cache)));
    const auto open_cache = calls_.own(cache, library_->krb5_cc_close);
    krb5_creds wanted{};
    TRY(calls_.check(library_->krb5_cc_get_principal(context_, cache, &wanted.client)));
    const auto client = calls_.own(wanted.client, library_->krb5_free_principal);
    if (!principal.empty()) {
      const auto named = TRY(parse(principal));
      const std::string owner = library_->name_of(context_, wanted.client);
      if (owner != library_->name_of(context_, named.get())) {
        return std::unexpected("it belongs to " + owner);
      }
    }
    const std::string realm = realm_of(wanted.client);
    const auto server = TRY(build(KRB5_TGS_NAME, realm, realm));
    wanted.server = server.get();
    krb5_creds ticket{};
    TRY(calls_.check(library_->krb5_cc_retrieve_cred(context_, cache, 0, &wanted, &ticket)));
    return std::make_shared<const HeldTicket>(calls_, ticket, false);
  }

  TicketOrWhy renew(const HeldTicket& held) {
    const auto cache = TRY(held.private_cache(calls_));
    krb5_creds ticket{};
    TRY(calls_.check(library_->krb5_get_renewed_creds(context_, &ticket, held.client_principal(),
                                                      cache.get(), nullptr)));
    return std::make_shared<const HeldTicket>(calls_, ticket, held.from_sent_keytab());
  }

  TicketOrWhy for_service(const HeldTicket& granting, const std::string& service,
                          const std::string& dialled) {
    const auto cache = TRY(granting.private_cache(calls_));
    krb5_creds wanted{};
    wanted.client = granting.client_principal();
    std::string first_error;
    for (const auto& [host, realm] : places_of(dialled, wanted.client)) {
      const auto server = TRY(build(service, host, realm));
      server->type = KRB5_NT_SRV_HST;  // A KDC refers only such names to other realms.
      wanted.server = server.get();
      krb5_creds* ticket = nullptr;
      const krb5_error_code code =
          library_->krb5_get_credentials(context_, 0, cache.get(), &wanted, &ticket);
      if (code == KRB5KDC_ERR_S_PRINCIPAL_UNKNOWN) {
        if (first_error.empty()) first_error = calls_.check(code).error();
        continue;
      }
      TRY(calls_.check(code));
      const auto owned = calls_.own(ticket, library_->krb5_free_creds);
      return std::make_shared<const HeldTicket>(calls_, *ticket, granting.from_sent_keytab());
    }
    return std::unexpected(first_error);
  }

 private:
  using Principal = std::expected<KerberosOwned<krb5_principal>, std::string>;

  static std::string realm_of(krb5_const_principal principal) {
    return {principal->realm.data, principal->realm.length};
  }

  // The hosts and realms in which Kafka's clients look for the principal, in the order to try.
  std::vector<std::pair<std::string, std::string>> places_of(const std::string& dialled,
                                                             krb5_const_principal client) {
    // Without an entry in [domain_realm] the client's own KDC is asked. Then Java takes the default
    // realm, and librdkafka the empty one, for which the library guesses by the host's domain.
    const std::array guesses{realm_of(client), default_realm(), std::string()};
    // librdkafka may take the host as it was dialled.
    const std::array hosts{java_name_of_host(dialled), dialled};
    std::vector<std::pair<std::string, std::string>> places;
    for (const std::string& guess : guesses) {
      for (const std::string& host : hosts) {
        std::pair place(host, realm_of_host(host).value_or(guess));
        if (std::ranges::count(places, place) == 0) places.push_back(std::move(place));
      }
    }
    return places;
  }

  std::optional<std::string> realm_of_host(const std::string& host) {
    char** realms = nullptr;
    if (library_->krb5_get_host_realm(context_, host.c_str(), &realms) != 0) return std::nullopt;
    const auto owned = calls_.own(realms, library_->krb5_free_host_realm);
    if (*realms == nullptr || **realms == '\0') return std::nullopt;
    return *realms;
  }

  std::string default_realm() {
    char* realm = nullptr;
    if (library_->krb5_get_default_realm(context_, &realm) != 0) return {};
    return calls_.own(realm, library_->krb5_free_default_realm).get();
  }

  Principal parse(const std::string& name) {
    krb5_principal principal = nullptr;
    TRY(calls_.check(library_->krb5_parse_name(context_, name.c_str(), &principal)));
    return calls_.own(principal, library_->krb5_free_principal);
  }

  Principal build(const std::string& service, const std::string& instance,
                  const std::string& realm) {
    krb5_principal principal = nullptr;
    TRY(calls_.check(
        library_->krb5_build_principal(context_, &principal, static_cast<unsigned>(realm.size()),
                                       realm.c_str(), service.c_str(), instance.c_str(), nullptr)));
    return calls_.own(principal, library_->krb5_free_principal);
  }

  KerberosCalls calls_;
  const KerberosLibrary* library_;
  krb5_context context_;
};

TicketOrWhy cached_granting_ticket(TicketRequest& request, const base::KerberosIdentity& who,
                                   const HeldTicketRef& held, base::Timestamp now) {
  // A later kinit as somebody else must not change who a running client is.
  auto ticket = request.from_cache(who.cache.value_or(""), held ? held->client() : who.principal);
  if (!ticket) return std::unexpected(ticket.error() + "; run kinit");
  if (held && held->expires() >= (*ticket)->expires() && held->expires() > now) {
    return held->renewable() ? request.renew(*held) : held;
  }
  if ((*ticket)->expires() > now) return ticket;
  return std::unexpected("the ticket of " + (*ticket)->client() + " has expired; run kinit");
}

TicketOrWhy new_granting_ticket(TicketRequest& request, const base::KerberosIdentity& who,
                                const HeldTicketRef& held, base::Timestamp now) {
  if (who.cache) {
    auto cached = cached_granting_ticket(request, who, held, now);
    if (!who.keytab || (cached && *cached != held)) return cached;
  }
  HeldTicketRef ticket = TRY(request.from_keytab(who));
  if (ticket->expires() > now) return ticket;
  return std::unexpected(
      "a new ticket has already expired; the clocks of this machine and the KDC differ: "
      "synchronize them");
}

// Null when too many realms are being asked.
std::shared_ptr<DetachedThreads> threads_of_sent_realm(const std::string& principal) {
  static std::mutex mutex;
  static std::map<std::string, std::weak_ptr<DetachedThreads>> realms;
  const std::string realm = principal.substr(std::min(principal.rfind('@'), principal.size()));
  const std::lock_guard lock(mutex);
  std::erase_if(realms, [](const auto& each) { return each.second.expired(); });
  if (realms.size() >= LoopKerberos::kSentRealmsMax && !realms.contains(realm)) return nullptr;
  std::shared_ptr<DetachedThreads> threads = realms[realm].lock();
  if (threads) return threads;
  threads = std::make_shared<DetachedThreads>("io-kdc-link", LoopKerberos::kThreadsOfSentRealm);
  realms[realm] = threads;
  return threads;
}

rt::Task<rt::KerberosTicketResult> request_ticket(EventLoop* loop, std::string principal, bool sent,
                                                  std::function<TicketOrWhy(TicketRequest&)> call,
                                                  rt::StopToken token) {
  const auto of_realm = sent ? threads_of_sent_realm(principal) : nullptr;
  if (sent && !of_realm) {
    co_return std::unexpected("links already wait for the KDCs of " +
                              std::to_string(LoopKerberos::kSentRealmsMax) + " realms");
  }
  // The call holds the realm's threads, so that they count for as long as it hangs.
  auto blocking = [of_realm, own = std::move(call)]() -> TicketOrWhy {
    TicketRequest request(TRY(KerberosCalls::open()));
    return own(request);
  };
  DetachedThreads& threads = sent ? *of_realm : loop->shared().kerberos_kdc;
  auto ended = co_await threads.run(loop, std::move(blocking),
                                    loop->now() + LoopKerberos::kKdcTimeout, token);
  if (ended) co_return std::move(*ended);
  if (ended.error().code != rt::IoErrorCode::kTimedOut) {
    co_return std::unexpected(ended.error().to_string());
  }
  co_return std::unexpected("no response within " +
                            std::to_string(LoopKerberos::kKdcTimeout.count()) +
                            " s; check the KDC and the name servers");
}

}  // namespace

rt::Task<rt::KerberosTicketResult> LoopKerberos::granting_ticket(base::KerberosIdentity who,
                                                                 rt::KerberosTicketRef held,
                                                                 rt::StopToken token) {
  const bool sent = !who.keytab_content.empty();
  ASSERT(sent != (who.cache || who.keytab));
  const auto call = [who, held, now = event_loop_->wall_now()](TicketRequest& request) {
    return new_granting_ticket(request, who, std::static_pointer_cast<const HeldTicket>(held), now);
  };
  co_return co_await request_ticket(event_loop_, who.principal, sent, call, token);
}

rt::Task<rt::KerberosTicketResult> LoopKerberos::service_ticket(rt::KerberosTicketRef granting,
                                                                std::string service,
                                                                std::string host,
                                                                rt::StopToken token) {
  const auto held = std::static_pointer_cast<const HeldTicket>(granting);
  const auto call = [held, service, host](TicketRequest& request) {
    return request.for_service(*held, service, lower_case_host(host));
  };
  co_return co_await request_ticket(event_loop_, held->client(), held->from_sent_keytab(), call,
                                    token);
}

}  // namespace moldau::io::internal
