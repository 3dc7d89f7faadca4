// MIT's Kerberos library, loaded at its first use: a process that is not configured for Kerberos
// needs only glibc. Its calls read files, and some ask the KDC, so they belong on DetachedThreads.
// Any thread; a krb5_context or a security context serves one thread at a time.
#pragma once

#include <expected>
#include <gssapi/gssapi_krb5.h>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>

namespace moldau::io::internal {

// clang-format off
#define MOLDAU_KERBEROS_SYMBOLS(X) \
  X(GSS_C_NT_HOSTBASED_SERVICE) \
  X(GSS_KRB5_NT_PRINCIPAL_NAME) \
  X(gss_accept_sec_context) \
  X(gss_acquire_cred_from) \
  X(gss_delete_sec_context) \
  X(gss_display_name) \
  X(gss_display_status) \
  X(gss_import_name) \
  X(gss_init_sec_context) \
  X(gss_krb5_import_cred) \
  X(gss_mech_krb5) \
  X(gss_release_buffer) \
  X(gss_release_cred) \
  X(gss_release_name) \
  X(gss_unwrap) \
  X(gss_wrap) \
  X(krb5_build_principal) \
  X(krb5_cc_close) \
  X(krb5_cc_default) \
  X(krb5_cc_destroy) \
  X(krb5_cc_get_principal) \
  X(krb5_cc_initialize) \
  X(krb5_cc_new_unique) \
  X(krb5_cc_resolve) \
  X(krb5_cc_retrieve_cred) \
  X(krb5_cc_store_cred) \
  X(krb5_free_context) \
  X(krb5_free_cred_contents) \
  X(krb5_free_creds) \
  X(krb5_free_default_realm) \
  X(krb5_free_error_message) \
  X(krb5_free_host_realm) \
  X(krb5_free_keytab_entry_contents) \
  X(krb5_free_principal) \
  X(krb5_free_unparsed_name) \
  X(krb5_get_credentials) \
  X(krb5_get_default_realm) \
  X(krb5_get_error_message) \
  X(krb5_get_host_realm) \
  X(krb5_get_init_creds_keytab) \
  X(krb5_get_init_creds_opt_alloc) \
  X(krb5_get_init_creds_opt_free) \
  X(krb5_get_init_creds_opt_set_pa) \
  X(krb5_get_renewed_creds) \
  X(krb5_init_context) \
  X(krb5_kt_add_entry) \
  X(krb5_kt_close) \
  X(krb5_kt_default) \
  X(krb5_kt_end_seq_get) \
  X(krb5_kt_next_entry) \
  X(krb5_kt_resolve) \
  X(krb5_kt_start_seq_get) \
  X(krb5_parse_name) \
  X(krb5_unparse_name)
// clang-format on

using KerberosContext =
    std::unique_ptr<std::remove_pointer_t<krb5_context>, decltype(&::krb5_free_context)>;

struct KerberosLibrary {
// NOLINTNEXTLINE(bugprone-macro-parentheses): the argument is the name of a member.
#define MOLDAU_KERBEROS_MEMBER(name) decltype(&::name) name = nullptr;
  MOLDAU_KERBEROS_SYMBOLS(MOLDAU_KERBEROS_MEMBER)
#undef MOLDAU_KERBEROS_MEMBER

  // Creates a library context, which reads krb5.conf.
  [[nodiscard]] std::expected<KerberosContext, std::string> new_context() const;
  // These two return the library's message for a failure. Only the thread that made the failed call
  // gets the details.
  [[nodiscard]] std::string error_text(krb5_context context, krb5_error_code code) const;
  [[nodiscard]] std::string status_text(OM_uint32 major, OM_uint32 minor) const;
  [[nodiscard]] std::string name_of(krb5_context context, krb5_const_principal principal) const;
  // Returns the buffer's bytes, and releases the buffer.
  [[nodiscard]] std::string take(gss_buffer_desc& buffer) const;
};

// Loads the library at the first call, and never unloads it. The error is a sentence fragment that
// names the package to install.
[[nodiscard]] std::expected<const KerberosLibrary*, std::string> kerberos_library();

// Wraps `bytes` without copying them, for an argument that the library only reads.
[[nodiscard]] gss_buffer_desc gss_view(std::string_view bytes);

// Owns the security context of one login.
class SecurityContext {
 public:
  explicit SecurityContext(const KerberosLibrary& library) : library_(&library) {}
  SecurityContext(const SecurityContext&) = delete;
  SecurityContext& operator=(const SecurityContext&) = delete;
  ~SecurityContext();

  [[nodiscard]] gss_ctx_id_t* handle() { return &handle_; }
  // These two only compute, so a loop may call them. wrap() signs and does not encrypt.
  [[nodiscard]] std::expected<std::string, std::string> wrap(std::string_view message);
  [[nodiscard]] std::expected<std::string, std::string> unwrap(std::string_view token);

 private:
  const KerberosLibrary* library_;
  gss_ctx_id_t handle_ = GSS_C_NO_CONTEXT;
};

}  // namespace moldau::io::internal
