#pragma once

#include <gssapi/gssapi.h>
#include <gssapi/gssapi_ext.h>
#include <krb5.h>
#include <profile.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>

#include "broker/runtime/outcome.h"

// Only the sources of this folder include this header.
namespace braid::broker {

/// The functions of MIT Kerberos. The library is loaded at the first use, so a process without Kerberos does not need
/// it.
class KerberosLibrary {
  struct Symbol {
    void* address;
    template <class Function>
    operator Function*() const {  // NOLINT(google-explicit-constructor): the member supplies the type
      return reinterpret_cast<Function*>(address);
    }
  };

  KerberosLibrary();
  Symbol find(const char* name);

  std::string problem_;
  void* const handle_;

 public:
  /// Any thread. The functions may be called only if there is no problem().
  static const KerberosLibrary& instance();
  const std::string& problem() const { return problem_; }

  decltype(&gss_accept_sec_context) accept_sec_context = find("gss_accept_sec_context");
  decltype(&gss_acquire_cred_from) acquire_cred_from = find("gss_acquire_cred_from");
  decltype(&gss_delete_sec_context) delete_sec_context = find("gss_delete_sec_context");
  decltype(&gss_display_name) display_name = find("gss_display_name");
  decltype(&gss_display_status) display_status = find("gss_display_status");
  decltype(&gss_import_name) import_name = find("gss_import_name");
  decltype(&gss_init_sec_context) init_sec_context = find("gss_init_sec_context");
  decltype(&gss_release_buffer) release_buffer = find("gss_release_buffer");
  decltype(&gss_release_cred) release_cred = find("gss_release_cred");
  decltype(&gss_release_name) release_name = find("gss_release_name");
  decltype(&gss_set_neg_mechs) set_neg_mechs = find("gss_set_neg_mechs");
  decltype(&gss_unwrap) unwrap = find("gss_unwrap");
  decltype(&gss_wrap) wrap = find("gss_wrap");

  decltype(&krb5_build_principal) build_principal = find("krb5_build_principal");
  decltype(&krb5_cc_cache_match) cc_cache_match = find("krb5_cc_cache_match");
  decltype(&krb5_cc_close) cc_close = find("krb5_cc_close");
  decltype(&krb5_cc_default_name) cc_default_name = find("krb5_cc_default_name");
  decltype(&krb5_cc_destroy) cc_destroy = find("krb5_cc_destroy");
  decltype(&krb5_cc_get_name) cc_get_name = find("krb5_cc_get_name");
  decltype(&krb5_cc_get_principal) cc_get_principal = find("krb5_cc_get_principal");
  decltype(&krb5_cc_initialize) cc_initialize = find("krb5_cc_initialize");
  decltype(&krb5_cc_move) cc_move = find("krb5_cc_move");
  decltype(&krb5_cc_new_unique) cc_new_unique = find("krb5_cc_new_unique");
  decltype(&krb5_cc_resolve) cc_resolve = find("krb5_cc_resolve");
  decltype(&krb5_cc_retrieve_cred) cc_retrieve_cred = find("krb5_cc_retrieve_cred");
  decltype(&krb5_cc_store_cred) cc_store_cred = find("krb5_cc_store_cred");
  decltype(&krb5_free_context) free_context = find("krb5_free_context");
  decltype(&krb5_free_cred_contents) free_cred_contents = find("krb5_free_cred_contents");
  decltype(&krb5_free_creds) free_creds = find("krb5_free_creds");
  decltype(&krb5_free_default_realm) free_default_realm = find("krb5_free_default_realm");
  decltype(&krb5_free_error_message) free_error_message = find("krb5_free_error_message");
  decltype(&krb5_free_host_realm) free_host_realm = find("krb5_free_host_realm");
  decltype(&krb5_free_keytab_entry_contents) free_keytab_entry_contents = find("krb5_free_keytab_entry_contents");
  decltype(&krb5_free_principal) free_principal = find("krb5_free_principal");
  decltype(&krb5_free_unparsed_name) free_unparsed_name = find("krb5_free_unparsed_name");
  decltype(&krb5_get_credentials) get_credentials = find("krb5_get_credentials");
  decltype(&krb5_get_default_realm) get_default_realm = find("krb5_get_default_realm");
  decltype(&krb5_get_error_message) get_error_message = find("krb5_get_error_message");
  decltype(&krb5_get_host_realm) get_host_realm = find("krb5_get_host_realm");
  decltype(&krb5_get_init_creds_keytab) get_init_creds_keytab = find("krb5_get_init_creds_keytab");
  decltype(&krb5_get_profile) get_profile = find("krb5_get_profile");
  decltype(&krb5_get_renewed_creds) get_renewed_creds = find("krb5_get_renewed_creds");
  decltype(&krb5_init_context) init_context = find("krb5_init_context");
  decltype(&krb5_kt_add_entry) kt_add_entry = find("krb5_kt_add_entry");
  decltype(&krb5_kt_close) kt_close = find("krb5_kt_close");
  decltype(&krb5_kt_default_name) kt_default_name = find("krb5_kt_default_name");
  decltype(&krb5_kt_end_seq_get) kt_end_seq_get = find("krb5_kt_end_seq_get");
  decltype(&krb5_kt_get_entry) kt_get_entry = find("krb5_kt_get_entry");
  decltype(&krb5_kt_next_entry) kt_next_entry = find("krb5_kt_next_entry");
  decltype(&krb5_kt_resolve) kt_resolve = find("krb5_kt_resolve");
  decltype(&krb5_kt_start_seq_get) kt_start_seq_get = find("krb5_kt_start_seq_get");
  decltype(&krb5_parse_name) parse_name = find("krb5_parse_name");
  decltype(&krb5_sname_to_principal) sname_to_principal = find("krb5_sname_to_principal");
  decltype(&krb5_timeofday) timeofday = find("krb5_timeofday");
  decltype(&krb5_unparse_name) unparse_name = find("krb5_unparse_name");

  decltype(&profile_get_string) get_profile_string = find("profile_get_string");
  decltype(&profile_release) release_profile = find("profile_release");
  decltype(&profile_release_string) release_profile_string = find("profile_release_string");
};

/// The library, which Krb5Context::open() must have loaded.
inline const KerberosLibrary& krb5() { return KerberosLibrary::instance(); }

/// Owns an object of the library. It must not outlive the context that made it.
template <class Pointer>
using Krb5Handle = std::unique_ptr<std::remove_pointer_t<Pointer>, std::function<void(Pointer)>>;

/// The library's state, with the settings of krb5.conf. One thread at a time.
class Krb5Context {
 public:
  /// Loads the library if necessary, and reads krb5.conf.
  static Outcome<Krb5Context> open();

  krb5_context get() const { return context_.get(); }
  template <class Pointer, class Release>
  Krb5Handle<Pointer> own(Pointer object, Release release) const {
    return {object, [context = get(), release](Pointer owned) { release(context, owned); }};
  }
  /// Turns the result of the latest call into "`what`: the library's explanation".
  Outcome<> require(krb5_error_code code, std::string_view what) const;

  /// Adds the default realm to a name without one.
  Outcome<Krb5Handle<krb5_principal>> parse(const std::string& name) const;
  std::string name_of(krb5_const_principal principal) const;
  /// Empty if krb5.conf has none.
  std::string default_realm() const;
  /// The library's name for a keytab file, or for the default keytab if `path` is empty.
  std::string keytab_name(const std::string& path) const;
  /// It does not read the keytab yet.
  Outcome<Krb5Handle<krb5_keytab>> resolve_keytab(const std::string& name) const;

 private:
  explicit Krb5Context(krb5_context context) : context_(context, krb5().free_context) {}

  Krb5Handle<krb5_context> context_;
};

}  // namespace braid::broker
