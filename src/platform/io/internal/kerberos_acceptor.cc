#include "io/internal/kerberos_acceptor.h"

#include <array>
#include <atomic>
#include <cerrno>
#include <fcntl.h>
#include <mutex>
#include <ranges>
#include <set>
#include <sys/mman.h>
#include <unistd.h>
#include <utility>

#include "base/result.h"
#include "base/secret.h"
#include "base/text.h"
#include "io/internal/descriptor.h"
#include "io/internal/kerberos_library.h"
#include "rt/disk.h"

namespace moldau::io::internal {
namespace {

using Acceptance = std::expected<rt::AcceptedTicket, rt::TicketError>;
using KeysRead = std::expected<void, std::string>;

constexpr base::Duration kAcceptorCallTimeMax = std::chrono::seconds(30);
constexpr std::size_t kKeytabNamesShown = 5;

// The library takes keytabs and replay caches only by name.
std::string path_in_proc(int descriptor) { return "/proc/self/fd/" + std::to_string(descriptor); }

// It begins with the content, and cannot grow.
std::expected<Descriptor, std::string> file_in_memory(std::string_view content, std::size_t size) {
  Descriptor file(::memfd_create("kerberos", MFD_CLOEXEC | MFD_ALLOW_SEALING));
  if (!file.valid() || ::ftruncate(file.get(), static_cast<off_t>(size)) != 0 ||
      ::write(file.get(), content.data(), content.size()) != std::ssize(content) ||
      ::fcntl(file.get(), F_ADD_SEALS, F_SEAL_GROW) != 0 ||
      ::access(path_in_proc(file.get()).c_str(), R_OK | W_OK) != 0) {
    return std::unexpected("a file in memory cannot be made and opened through /proc: " +
                           rt::io_error_from_errno(errno).to_string());
  }
  return file;
}

std::expected<std::string, std::string> replay_cache_name() {
  static std::mutex mutex;
  static int cache = -1;  // never closed: a thread may use it while the process ends
  const std::lock_guard lock(mutex);
  if (cache < 0) cache = TRY(file_in_memory("", kReplayCacheBytesMax)).release();
  return "file2:" + path_in_proc(cache);
}

// "kafka@REALM" for "kafka/host@REALM".
std::string service_and_realm(const std::string& principal) {
  const std::size_t at = principal.rfind('@');
  if (at == std::string::npos) return principal;
  return principal.substr(0, principal.find_first_of("/@")) + principal.substr(at);
}

std::string some_principals(const std::set<std::string>& names) {
  if (names.empty()) return "nobody";
  const std::string text = base::join(std::views::take(names, kKeytabNamesShown));
  return names.size() > kKeytabNamesShown ? text + " and others" : text;
}

rt::TicketError::Kind kind_of_refusal(OM_uint32 major, OM_uint32 minor) {
  using Kind = rt::TicketError::Kind;
  switch (static_cast<krb5_error_code>(minor)) {
    case KRB5KRB_AP_ERR_NOT_US:
    case KRB5KRB_AP_ERR_NOKEY:
    case KRB5KRB_AP_ERR_BADKEYVER:
    case KRB5KRB_AP_ERR_BAD_INTEGRITY:
    case KRB5KRB_AP_WRONG_PRINC:
      return Kind::kNoKey;
    case KRB5KRB_AP_ERR_TKT_EXPIRED:
      return Kind::kExpired;
    case KRB5KRB_AP_ERR_SKEW:
    case KRB5KRB_AP_ERR_TKT_NYV:
      return Kind::kClockSkew;
    case KRB5KRB_AP_ERR_REPEAT:
      return Kind::kReplay;
    case EMFILE:
    case ENFILE:
    case ENOMEM:
    case EPERM:  // the replay cache is full
      return Kind::kUnavailable;
    default:
      return GSS_ROUTINE_ERROR(major) == GSS_S_CREDENTIALS_EXPIRED ? Kind::kExpired
                                                                   : Kind::kInvalid;
  }
}

std::unexpected<rt::TicketError> ticket_not_judged(std::string why) {
  return std::unexpected(
      rt::TicketError{.kind = rt::TicketError::Kind::kUnavailable, .detail = std::move(why)});
}

class ServiceKeys final : public rt::Keytab, public std::enable_shared_from_this<ServiceKeys> {
 public:
  ServiceKeys(const KerberosLibrary& library, KerberosContext context, DetachedThreads& threads)
      : library_(&library), context_(std::move(context)), threads_(&threads) {}
  ServiceKeys(const ServiceKeys&) = delete;
  ServiceKeys& operator=(const ServiceKeys&) = delete;
  ~ServiceKeys() override {
    if (keys_ != nullptr) library_->krb5_kt_close(context_.get(), keys_);
  }

  // Once, before it is shared.
  KeysRead read(std::string_view content, std::string principal) {
    static std::atomic<std::uint64_t> made{0};
    name_ = "MEMORY:moldau-service-" + std::to_string(++made);
    replay_cache_ = TRY(replay_cache_name());
    TRY(check(library_->krb5_kt_resolve(context_.get(), name_.c_str(), &keys_)));
    if (char* realm = nullptr; library_->krb5_get_default_realm(context_.get(), &realm) == 0) {
      default_realm_ = realm;
      library_->krb5_free_default_realm(context_.get(), realm);
    }
    if (!principal.contains('@')) {
      if (default_realm_.empty()) {
        return std::unexpected(principal + " has no realm, and krb5.conf no default_realm");
      }
      principal += "@" + default_realm_;
    }
    const Descriptor copy = TRY(file_in_memory(content, content.size()));
    const std::string source = "FILE:" + path_in_proc(copy.get());
    krb5_keytab file = nullptr;
    TRY(check(library_->krb5_kt_resolve(context_.get(), source.c_str(), &file)));
    KeysRead copied = copy_keys(file, principal);
    library_->krb5_kt_close(context_.get(), file);
    return copied;
  }

  [[nodiscard]] const std::string& default_realm() const override { return default_realm_; }

  [[nodiscard]] rt::Task<Acceptance> accept(rt::Loop* loop, std::string message,
                                            rt::StopToken token) const override {
    auto call = [self = shared_from_this(), own = std::move(message)] { return self->judge(own); };
    auto judged =
        co_await threads_->run(loop, std::move(call), loop->now() + kAcceptorCallTimeMax, token);
    if (!judged) co_return ticket_not_judged(judged.error().to_string());
    co_return std::move(*judged);
  }

 private:
  [[nodiscard]] KeysRead check(krb5_error_code code) const {
    if (code != 0) return std::unexpected(library_->error_text(context_.get(), code));
    return {};
  }

  // Of any host, because clients may know the node by a balancer's name. A ticket for another
  // service of the same file opens nothing here.
  KeysRead copy_keys(krb5_keytab file, const std::string& principal) {
    krb5_kt_cursor cursor = nullptr;
    krb5_error_code code = library_->krb5_kt_start_seq_get(context_.get(), file, &cursor);
    if (code == KRB5_KEYTAB_BADVNO) return std::unexpected("it is not a keytab");
    TRY(check(code));
    std::set<std::string> names;
    while (code == 0) {
      krb5_keytab_entry entry{};
      code = library_->krb5_kt_next_entry(context_.get(), file, &entry, &cursor);
      if (code != 0) break;
      const std::string name = library_->name_of(context_.get(), entry.principal);
      names.insert(name);
      if (service_and_realm(name) == service_and_realm(principal)) {
        code = library_->krb5_kt_add_entry(context_.get(), keys_, &entry);
      }
      library_->krb5_free_keytab_entry_contents(context_.get(), &entry);
    }
    library_->krb5_kt_end_seq_get(context_.get(), file, &cursor);
    if (code != KRB5_KT_END) return check(code);
    if (names.contains(principal)) return {};
    return std::unexpected("it has no key of " + principal + ", but keys of " +
                           some_principals(names) +
                           "; correct the JAAS option principal or keyTab");
  }

  [[nodiscard]] Acceptance judge(std::string_view message) const {
    std::array<gss_key_value_element_desc, 2> places{
        {{"keytab", name_.c_str()}, {"rcache", replay_cache_.c_str()}}};
    const gss_key_value_set_desc store{.count = places.size(), .elements = places.data()};
    // Kerberos alone: with IAKERB a stranger could make this thread wait for a KDC.
    gss_OID_set_desc mechanisms{.count = 1, .elements = *library_->gss_mech_krb5};
    gss_cred_id_t credential = GSS_C_NO_CREDENTIAL;
    OM_uint32 minor = 0;
    const OM_uint32 major =
        library_->gss_acquire_cred_from(&minor, GSS_C_NO_NAME, GSS_C_INDEFINITE, &mechanisms,
                                        GSS_C_ACCEPT, &store, &credential, nullptr, nullptr);
    if (major != GSS_S_COMPLETE) return ticket_not_judged(library_->status_text(major, minor));
    Acceptance judged = judge_with(credential, message);
    library_->gss_release_cred(&minor, &credential);
    return judged;
  }

  [[nodiscard]] Acceptance judge_with(gss_cred_id_t credential, std::string_view message) const {
    const auto session = std::make_shared<SecurityContext>(*library_);
    gss_buffer_desc in = gss_view(message);
    gss_buffer_desc out{};
    gss_name_t client = GSS_C_NO_NAME;
    OM_uint32 minor = 0;
    OM_uint32 major = library_->gss_accept_sec_context(&minor, session->handle(), credential, &in,
                                                       GSS_C_NO_CHANNEL_BINDINGS, &client, nullptr,
                                                       &out, nullptr, nullptr, nullptr);
    std::string proof = library_->take(out);
    if (major == GSS_S_COMPLETE) major = library_->gss_display_name(&minor, client, &out, nullptr);
    OM_uint32 ignored = 0;
    if (client != GSS_C_NO_NAME) library_->gss_release_name(&ignored, &client);
    // Also when the library wants another round: SASL's Kerberos has one.
    if (major != GSS_S_COMPLETE) {
      return std::unexpected(rt::TicketError{.kind = kind_of_refusal(major, minor),
                                             .detail = library_->status_text(major, minor)});
    }
    return rt::AcceptedTicket{
        .client = library_->take(out),
        .proof = std::move(proof),
        .wrap = [session](std::string_view text) { return session->wrap(text); },
        .unwrap = [session](std::string_view text) { return session->unwrap(text); }};
  }

  const KerberosLibrary* library_;
  KerberosContext context_;  // only for read() and the destructor
  DetachedThreads* threads_;
  std::string name_;
  std::string replay_cache_;
  std::string default_realm_;
  krb5_keytab keys_ = nullptr;  // the library forgets them with their last handle
};

}  // namespace

rt::Task<std::expected<std::shared_ptr<const rt::Keytab>, std::string>> load_service_keys(
    rt::Loop* loop, DetachedThreads* threads, std::string path, std::string principal,
    rt::StopToken token) {
  const std::string start = "the keytab " + path + " cannot be used: ";
  const auto bytes = co_await rt::read_file(loop->disk(), path, rt::kKeytabBytesMax);
  if (!bytes) co_return std::unexpected(start + bytes.error().to_string());
  auto call = [threads, principal, start, content = base::Secret(std::string(bytes->text()))]()
      -> std::expected<std::shared_ptr<const rt::Keytab>, std::string> {
    const KerberosLibrary* library = TRY(kerberos_library());
    KerberosContext context = TRY(library->new_context());
    auto keys = std::make_shared<ServiceKeys>(*library, std::move(context), *threads);
    const KeysRead read = keys->read(content.reveal(), principal);
    if (!read) return std::unexpected(start + read.error());
    return keys;
  };
  auto loaded =
      co_await threads->run(loop, std::move(call), loop->now() + kAcceptorCallTimeMax, token);
  if (!loaded) co_return std::unexpected(start + loaded.error().to_string());
  co_return std::move(*loaded);
}

}  // namespace moldau::io::internal
