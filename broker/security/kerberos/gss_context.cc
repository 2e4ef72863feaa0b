#include "broker/security/kerberos/gss_context.h"

#include <sys/mman.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/security/kerberos/kerberos_library.h"
#include "broker/security/kerberos/kerberos_ticket.h"

namespace braid::broker {
namespace {

constexpr std::string_view kKerberosOid = "\x2a\x86\x48\x86\xf7\x12\x01\x02\x02";
constexpr std::string_view kSpnegoOid = "\x2b\x06\x01\x05\x05\x02";
constexpr std::string_view kPrincipalPointerOid = "\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x02";  // a type of names

gss_OID_desc as_gss_oid(std::string_view der) {
  return {static_cast<OM_uint32>(der.size()), const_cast<char*>(der.data())};
}

gss_buffer_desc as_gss_buffer(std::string_view bytes) { return {bytes.size(), const_cast<char*>(bytes.data())}; }

/// Copies and frees a buffer that the library has filled.
std::string take_gss_buffer(gss_buffer_desc& buffer) {
  std::string bytes = buffer.length == 0 ? "" : std::string(static_cast<const char*>(buffer.value), buffer.length);
  OM_uint32 ignored = 0;
  krb5().release_buffer(&ignored, &buffer);
  return bytes;
}

template <class Pointer>
Krb5Handle<Pointer> own_gss(Pointer object, OM_uint32 (*release)(OM_uint32*, Pointer*)) {
  return {object, [release](Pointer owned) {
            OM_uint32 ignored = 0;
            release(&ignored, &owned);
          }};
}

/// The result of a GSS-API call.
struct GssStatus {
  OM_uint32 major = GSS_S_COMPLETE;
  OM_uint32 minor = 0;

  Outcome<> require(std::string_view what, OM_uint32 expected = GSS_S_COMPLETE) const {
    if (major == expected) return {};
    // The mechanism's text names the cause, where the general one says "Unspecified GSS failure".
    const bool is_specific = minor != 0 && (major == GSS_S_FAILURE || major == GSS_S_NO_CRED);
    OM_uint32 ignored = 0;
    OM_uint32 position = 0;
    gss_buffer_desc text{};
    krb5().display_status(&ignored, is_specific ? minor : major, is_specific ? GSS_C_MECH_CODE : GSS_C_GSS_CODE,
                          GSS_C_NO_OID, &position, &text);
    return Failure{std::string(what).append(": ").append(excerpt(take_gss_buffer(text)))};
  }
};

/// Imports a parsed principal, which must outlive the result. Importing SERVICE@HOST instead would query DNS.
Outcome<Krb5Handle<gss_name_t>> import_principal(krb5_principal principal) {
  gss_buffer_desc pointer{sizeof(void*), static_cast<void*>(&principal)};
  gss_OID_desc type = as_gss_oid(kPrincipalPointerOid);
  gss_name_t name = GSS_C_NO_NAME;
  GssStatus status;
  status.major = krb5().import_name(&status.minor, &pointer, &type, &name);
  TRY_DO(status.require("invalid principal"));
  return own_gss(name, krb5().release_name);
}

/// The library's default is a file in /var/tmp, which refuses every login on a read-only root or a full disk. Like
/// Java's replay cache, this one is in memory. Empty if the default applies.
const std::string& replay_cache_name() {
  static const std::string name = [] {
    const int file = std::getenv("KRB5RCACHENAME") != nullptr ? -1 : ::memfd_create("replay-cache", MFD_CLOEXEC);
    return file < 0 ? std::string() : "file2:/proc/self/fd/" + std::to_string(file);
  }();
  return name;
}

/// Copies the service's keys from its keytab, which may also hold those of other services. The library could select
/// them itself, but for HTTP it would look up this host's name in DNS.
Outcome<> copy_service_keys(const Krb5Context& context, const ServiceKeys& keys, krb5_keytab target) {
  std::string wanted;
  if (!keys.principal.empty()) {
    TRY(const auto principal, context.parse(keys.principal));
    wanted = context.name_of(principal.get());
  }
  const std::string name = context.keytab_name(keys.keytab);
  const std::string what = "cannot use the keytab " + excerpt(name);
  TRY(const auto source, context.resolve_keytab(name));
  krb5_kt_cursor cursor = nullptr;
  TRY_DO(context.require(krb5().kt_start_seq_get(context.get(), source.get(), &cursor), what));
  bool has_key = false;
  krb5_error_code code = 0;
  while (code == 0) {
    krb5_keytab_entry entry{};
    code = krb5().kt_next_entry(context.get(), source.get(), &entry, &cursor);
    if (code != 0) break;
    const std::string owner = context.name_of(entry.principal);
    if (wanted.empty() ? owner.starts_with("HTTP/") : owner == wanted) {
      has_key = true;
      code = krb5().kt_add_entry(context.get(), target, &entry);
    }
    krb5().free_keytab_entry_contents(context.get(), &entry);
  }
  Outcome<> copied = context.require(code == KRB5_KT_END ? 0 : code, what);
  krb5().kt_end_seq_get(context.get(), source.get(), &cursor);
  if (copied.has_error() || has_key) return copied;
  return Failure{what + ": it has no key for " + (wanted.empty() ? "HTTP/HOST" : excerpt(wanted))};
}

Outcome<Krb5Handle<gss_cred_id_t>> acquire_service_keys(const ServiceKeys& keys) {
  static std::atomic<std::uint64_t> keytab_count = 0;
  const bool is_http = keys.principal.empty();
  TRY(const Krb5Context context, Krb5Context::open());
  const std::string keytab = "MEMORY:service-" + std::to_string(++keytab_count);  // the credentials keep it alive
  TRY(const auto copy, context.resolve_keytab(keytab));
  TRY_DO(copy_service_keys(context, keys, copy.get()));

  std::array<gss_key_value_element_desc, 2> places{
      {{"keytab", keytab.c_str()}, {"rcache", replay_cache_name().c_str()}}};
  const gss_key_value_set_desc store{replay_cache_name().empty() ? 1U : 2U, places.data()};
  std::array mechanisms{as_gss_oid(kKerberosOid), as_gss_oid(kSpnegoOid)};
  gss_OID_set_desc only_kerberos{1, mechanisms.data()};
  gss_OID_set_desc with_spnego{2, mechanisms.data()};
  gss_cred_id_t acquired = GSS_C_NO_CREDENTIAL;
  GssStatus status;
  status.major =
      krb5().acquire_cred_from(&status.minor, GSS_C_NO_NAME, GSS_C_INDEFINITE, is_http ? &with_spnego : &only_kerberos,
                               GSS_C_ACCEPT, &store, &acquired, nullptr, nullptr);
  auto credentials = own_gss(acquired, krb5().release_cred);
  // SPNEGO must not settle on another installed mechanism, such as NTLM.
  if (is_http && status.major == GSS_S_COMPLETE)
    status.major = krb5().set_neg_mechs(&status.minor, acquired, &only_kerberos);
  TRY_DO(status.require("cannot use the service's keys"));
  return credentials;
}

Outcome<Krb5Handle<gss_cred_id_t>> acquire_ticket(const KerberosTicket& ticket) {
  gss_key_value_element_desc place{"ccache", ticket.cache_name().c_str()};
  const gss_key_value_set_desc store{1, &place};
  gss_OID_desc mechanism = as_gss_oid(kKerberosOid);
  gss_OID_set_desc mechanisms{1, &mechanism};
  gss_cred_id_t acquired = GSS_C_NO_CREDENTIAL;
  GssStatus status;
  status.major = krb5().acquire_cred_from(&status.minor, GSS_C_NO_NAME, GSS_C_INDEFINITE, &mechanisms, GSS_C_INITIATE,
                                          &store, &acquired, nullptr, nullptr);
  TRY_DO(status.require("cannot use the ticket"));
  return own_gss(acquired, krb5().release_cred);
}

}  // namespace

GssContext::~GssContext() {
  OM_uint32 ignored = 0;
  if (context_ != nullptr) krb5().delete_sec_context(&ignored, &context_, GSS_C_NO_BUFFER);
}

Outcome<> GssContext::check_keys(const ServiceKeys& keys) {
  TRY_DO(acquire_service_keys(keys));
  return {};
}

Outcome<GssContext::Accepted> GssContext::accept(const ServiceKeys& keys, std::string_view token) {
  if (token.empty()) return Failure{"the client sent no ticket"};
  const auto credentials = acquire_service_keys(keys);
  if (credentials.has_error()) return Failure{credentials.error().message, true};
  gss_buffer_desc input = as_gss_buffer(token);
  gss_buffer_desc output{};
  gss_name_t source = GSS_C_NO_NAME;
  OM_uint32 flags = 0;
  GssStatus status;
  status.major =
      krb5().accept_sec_context(&status.minor, &context_, credentials->get(), &input, GSS_C_NO_CHANNEL_BINDINGS,
                                &source, nullptr, &output, &flags, nullptr, nullptr);
  const auto client = own_gss(source, krb5().release_name);
  std::string reply = take_gss_buffer(output);
  if (status.major == GSS_S_CONTINUE_NEEDED) return Failure{"the client's first token has no usable Kerberos ticket"};
  TRY_DO(status.require("the ticket was rejected"));
  if ((flags & GSS_C_ANON_FLAG) != 0) return Failure{"the ticket is anonymous"};
  status.major = krb5().display_name(&status.minor, client.get(), &output, nullptr);
  TRY_DO(status.require("cannot read the client's principal"));
  return Accepted{take_gss_buffer(output), std::move(reply)};
}

Outcome<std::string> GssContext::initiate(const KerberosTicket& ticket) { return continue_initiation(ticket, {}); }

Outcome<> GssContext::verify_service(const KerberosTicket& ticket, std::string_view reply) {
  TRY_DO(continue_initiation(ticket, reply));
  return {};
}

Outcome<std::string> GssContext::continue_initiation(const KerberosTicket& ticket, std::string_view reply) {
  const bool is_first = context_ == nullptr;
  TRY(const Krb5Context context, Krb5Context::open());
  TRY(const auto principal, context.parse(ticket.service()));
  TRY(const auto target, import_principal(principal.get()));
  TRY(const auto credentials, acquire_ticket(ticket));
  gss_OID_desc mechanism = as_gss_oid(kKerberosOid);
  gss_buffer_desc input = as_gss_buffer(reply);
  gss_buffer_desc output{};
  GssStatus status;
  status.major = krb5().init_sec_context(&status.minor, credentials.get(), &context_, target.get(), &mechanism,
                                         GSS_C_MUTUAL_FLAG | GSS_C_SEQUENCE_FLAG | GSS_C_INTEG_FLAG, 0,
                                         GSS_C_NO_CHANNEL_BINDINGS, &input, nullptr, &output, nullptr, nullptr);
  std::string token = take_gss_buffer(output);
  TRY_DO(is_first ? status.require("cannot use the ticket", GSS_S_CONTINUE_NEEDED)
                  : status.require("the broker did not prove that it is " + excerpt(ticket.service())));
  return token;
}

Outcome<std::string> GssContext::wrap(std::string_view message) {
  gss_buffer_desc input = as_gss_buffer(message);
  gss_buffer_desc output{};
  GssStatus status;
  status.major = krb5().wrap(&status.minor, context_, 0, GSS_C_QOP_DEFAULT, &input, nullptr, &output);
  TRY_DO(status.require("cannot sign a message"));
  return take_gss_buffer(output);
}

Outcome<std::string> GssContext::unwrap(std::string_view token) {
  gss_buffer_desc input = as_gss_buffer(token);
  gss_buffer_desc output{};
  GssStatus status;
  status.major = krb5().unwrap(&status.minor, context_, &input, &output, nullptr, nullptr);
  std::string message = take_gss_buffer(output);
  // Each side signs one message with a new key, so its sequence number adds nothing, and some clients send a wrong one.
  status.major = GSS_ERROR(status.major);
  TRY_DO(status.require("a signed message is invalid"));
  return message;
}

}  // namespace braid::broker
