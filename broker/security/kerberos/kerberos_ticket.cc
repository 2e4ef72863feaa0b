#include "broker/security/kerberos/kerberos_ticket.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/runtime/system_clock.h"
#include "broker/security/kerberos/kerberos_library.h"

namespace braid::broker {
namespace {

Outcome<Krb5Handle<krb5_keytab>> open_keytab(const Krb5Context& context, const std::string& path,
                                             krb5_principal principal) {
  const std::string name = context.keytab_name(path);
  const std::string what = "cannot use the keytab " + excerpt(name);
  TRY(auto keytab, context.resolve_keytab(name));
  krb5_keytab_entry entry{};
  TRY_DO(context.require(krb5().kt_get_entry(context.get(), keytab.get(), principal, 0, 0, &entry), what));
  krb5().free_keytab_entry_contents(context.get(), &entry);
  return keytab;
}

struct OpenTicketCache {
  Krb5Handle<krb5_ccache> cache;
  Krb5Handle<krb5_principal> client;
  std::string description;
};

/// The context adopts the cache's offset to the KDC's clock.
Outcome<OpenTicketCache> open_ticket_cache(const Krb5Context& context, const std::string& given,
                                           const std::string& principal) {
  const char* const default_name = krb5().cc_default_name(context.get());
  const std::string name = given.empty() && default_name != nullptr ? default_name : given;
  const std::string description = "the ticket cache " + excerpt(name);
  Krb5Handle<krb5_principal> wanted;
  if (!principal.empty()) {
    TRY(wanted, context.parse(principal));
  }
  krb5_ccache resolved = nullptr;
  // The default may be a collection with a cache for each principal.
  if (!given.empty() || !wanted || krb5().cc_cache_match(context.get(), wanted.get(), &resolved) != 0) {
    TRY_DO(context.require(krb5().cc_resolve(context.get(), name.c_str(), &resolved), "cannot use " + description));
  }
  auto cache = context.own(resolved, krb5().cc_close);
  krb5_principal found = nullptr;
  TRY_DO(context.require(krb5().cc_get_principal(context.get(), resolved, &found), "cannot use " + description));
  auto client = context.own(found, krb5().free_principal);
  if (wanted && context.name_of(found) != context.name_of(wanted.get()))
    return Failure{description + " belongs to " + excerpt(context.name_of(found)) + ", not to " + excerpt(principal)};
  return OpenTicketCache{std::move(cache), std::move(client), description};
}

Outcome<Krb5Handle<krb5_ccache>> store_in_memory(const Krb5Context& context, krb5_creds& ticket) {
  constexpr std::string_view kWhat = "cannot store a ticket";
  krb5_ccache created = nullptr;
  TRY_DO(context.require(krb5().cc_new_unique(context.get(), "MEMORY", nullptr, &created), kWhat));
  auto cache = context.own(created, krb5().cc_destroy);
  TRY_DO(context.require(krb5().cc_initialize(context.get(), created, ticket.client), kWhat));
  TRY_DO(context.require(krb5().cc_store_cred(context.get(), created, &ticket), kWhat));
  return cache;
}

Outcome<> replace_cached_ticket(const Krb5Context& context, const std::string& name, krb5_creds& ticket) {
  TRY(const OpenTicketCache target, open_ticket_cache(context, name, context.name_of(ticket.client)));
  TRY(auto source, store_in_memory(context, ticket));
  TRY_DO(context.require(krb5().cc_move(context.get(), source.get(), target.cache.get()), "cannot store a ticket"));
  [[maybe_unused]] const auto* const destroyed_by_move = source.release();
  return {};
}

Outcome<Krb5Handle<krb5_principal>> service_principal(const Krb5Context& context, const std::string& service,
                                                      const std::string& instance, const std::string& realm) {
  krb5_principal built = nullptr;
  TRY_DO(context.require(krb5().build_principal(context.get(), &built, static_cast<unsigned>(realm.size()),
                                                realm.c_str(), service.c_str(), instance.c_str(), nullptr),
                         "invalid service name"));
  return context.own(built, krb5().free_principal);
}

/// The library's own default is to look names up, so only a value in krb5.conf counts.
bool is_canonicalization_requested(const Krb5Context& context) {
  profile_t profile = nullptr;
  if (krb5().get_profile(context.get(), &profile) != 0) return false;
  char* value = nullptr;
  krb5().get_profile_string(profile, "libdefaults", "dns_canonicalize_hostname", nullptr, nullptr, &value);
  const bool is_set = value != nullptr;
  krb5().release_profile_string(value);
  krb5().release_profile(profile);
  return is_set;
}

/// As in Java, the realm is that of [domain_realm], or else the default one.
Outcome<Krb5Handle<krb5_principal>> broker_principal(const Krb5Context& context, const std::string& service,
                                                     std::string host) {
  if (is_canonicalization_requested(context)) {
    krb5_principal found = nullptr;
    TRY_DO(context.require(
        krb5().sname_to_principal(context.get(), host.c_str(), service.c_str(), KRB5_NT_SRV_HST, &found),
        "cannot canonicalize " + excerpt(host)));
    auto principal = context.own(found, krb5().free_principal);
    if (found->realm.length > 0 || context.default_realm().empty()) return principal;
    host.assign(found->data[1].data, found->data[1].length);
  }
  std::ranges::transform(host, host.begin(), [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  if (host.ends_with('.')) host.pop_back();
  char** realms = nullptr;
  TRY_DO(context.require(krb5().get_host_realm(context.get(), host.c_str(), &realms), "no realm for " + excerpt(host)));
  const std::string mapped = *context.own(realms, krb5().free_host_realm);
  TRY(auto principal, service_principal(context, service, host, mapped.empty() ? context.default_realm() : mapped));
  principal->type = KRB5_NT_SRV_HST;  // a KDC refers only such names to another realm
  return principal;
}

}  // namespace

struct KerberosTicket::Cache {
  Krb5Context context;
  Krb5Handle<krb5_ccache> handle;

  static Outcome<Pointer> keep(krb5_creds& given, const Krb5Context& source) {
    TRY(Krb5Context own, Krb5Context::open());
    // The cache records the offset between `source` and the KDC's clock, but `source` may end before it does.
    TRY(auto stored, store_in_memory(source, given));
    auto memory = own.own(stored.release(), krb5().cc_destroy);
    krb5_timestamp now = 0;
    TRY_DO(source.require(krb5().timeofday(source.get(), &now), "cannot read the clock"));
    // Timestamps are unsigned in effect, and only their differences are used.
    const auto until_end = [&given](krb5_timestamp from) {
      return std::chrono::seconds(static_cast<std::int32_t>(static_cast<std::uint32_t>(given.times.endtime) -
                                                            static_cast<std::uint32_t>(from)));
    };
    KerberosTicket ticket;
    ticket.client_ = source.name_of(given.client);
    ticket.service_ = source.name_of(given.server);
    ticket.cache_name_ = std::string("MEMORY:").append(krb5().cc_get_name(own.get(), memory.get()));
    ticket.lifetime_ = until_end(given.times.starttime != 0 ? given.times.starttime : given.times.authtime);
    ticket.expires_at_ = SystemClock().now() + until_end(now) - std::chrono::seconds(1);  // `now` is rounded down
    ticket.end_time_ = static_cast<std::uint32_t>(given.times.endtime);
    ticket.is_renewable_ =
        (given.ticket_flags & TKT_FLG_RENEWABLE) != 0 && until_end(given.times.renew_till).count() < 0;
    ticket.cache_ = std::make_shared<Cache>(Cache{std::move(own), std::move(memory)});
    return std::make_shared<const KerberosTicket>(std::move(ticket));
  }
};

Outcome<> KerberosTicket::check_keytab(const std::string& keytab, const std::string& principal) {
  TRY(const Krb5Context context, Krb5Context::open());
  TRY(const auto owner, context.parse(principal));
  TRY_DO(open_keytab(context, keytab, owner.get()));
  return {};
}

Outcome<KerberosTicket::Pointer> KerberosTicket::from_keytab(const std::string& keytab, const std::string& principal) {
  TRY(const Krb5Context context, Krb5Context::open());
  TRY(const auto owner, context.parse(principal));
  TRY(const auto keys, open_keytab(context, keytab, owner.get()));
  krb5_creds granted{};
  TRY_DO(context.require(
      krb5().get_init_creds_keytab(context.get(), &granted, owner.get(), keys.get(), 0, nullptr, nullptr),
      "cannot log in to the KDC as " + excerpt(principal)));
  const auto contents = context.own(&granted, krb5().free_cred_contents);
  return Cache::keep(*contents, context);
}

Outcome<KerberosTicket::Pointer> KerberosTicket::from_cache(const std::string& cache, const std::string& principal) {
  TRY(const Krb5Context context, Krb5Context::open());
  TRY(const OpenTicketCache source, open_ticket_cache(context, cache, principal));
  const std::string realm(source.client->realm.data, source.client->realm.length);
  TRY(const auto granting_service, service_principal(context, KRB5_TGS_NAME, realm, realm));
  krb5_creds wanted{};
  wanted.client = source.client.get();
  wanted.server = granting_service.get();
  krb5_creds found{};
  TRY_DO(context.require(krb5().cc_retrieve_cred(context.get(), source.cache.get(), 0, &wanted, &found),
                         source.description + " has no ticket-granting ticket"));
  const auto contents = context.own(&found, krb5().free_cred_contents);
  TRY(Pointer ticket, Cache::keep(*contents, context));
  if (ticket->expires_at() <= SystemClock().now())
    return Failure{"the ticket of " + excerpt(ticket->client()) + " in " + source.description +
                   " has expired; run kinit"};
  return ticket;
}

Outcome<KerberosTicket::Pointer> KerberosTicket::renew(const std::string& cache) const {
  TRY(const Krb5Context context, Krb5Context::open());
  TRY(const OpenTicketCache own, open_ticket_cache(context, cache_name_, ""));
  krb5_creds renewed{};
  TRY_DO(context.require(krb5().get_renewed_creds(context.get(), &renewed, own.client.get(), own.cache.get(), nullptr),
                         "cannot renew the ticket of " + excerpt(client_)));
  const auto contents = context.own(&renewed, krb5().free_cred_contents);
  static_cast<void>(replace_cached_ticket(context, cache, renewed));  // this process needs only the copy in memory
  return Cache::keep(*contents, context);
}

Outcome<KerberosTicket::Pointer> KerberosTicket::request_service_ticket(const std::string& service_name,
                                                                        const std::string& host) const {
  TRY(const Krb5Context context, Krb5Context::open());
  TRY(const OpenTicketCache own, open_ticket_cache(context, cache_name_, ""));
  TRY(const auto server, broker_principal(context, service_name, host));
  krb5_creds wanted{};
  wanted.client = own.client.get();
  wanted.server = server.get();
  krb5_creds* granted = nullptr;
  const std::string what = "cannot obtain a ticket for " + excerpt(context.name_of(server.get()));
  TRY_DO(context.require(krb5().get_credentials(context.get(), KRB5_GC_NO_STORE, own.cache.get(), &wanted, &granted),
                         what));
  return Cache::keep(*context.own(granted, krb5().free_creds), context);
}

}  // namespace braid::broker
