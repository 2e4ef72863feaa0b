#include "broker/security/sasl/gssapi_settings.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/logging/log.h"
#include "broker/security/kerberos/kerberos_acceptor.h"
#include "broker/security/kerberos/kerberos_login.h"
#include "broker/security/sasl/limits.h"
#include "broker/security/sasl/login_options.h"

namespace braid::broker {
namespace {

constexpr std::string_view kKerberosServiceKey = "sasl.kerberos.service.name";

/// Names the JAAS file if the options come from there.
Failure krb5_module_problem(const SecurityConfig& config, std::string_view why) {
  constexpr std::string_view kFileKey = "java.security.auth.login.config";
  const bool is_from_file = config.text("sasl.jaas.config").empty() && !config.text(kFileKey).empty();
  return config.problem(is_from_file ? kFileKey : "sasl.jaas.config", why);
}

/// The path in the option `name`, if the option `flag` enables it. Empty for the default path. Java also takes URLs.
std::optional<std::string> enabled_path(const JaasOptions& options, std::string_view flag, std::string_view name) {
  std::string_view path = jaas_option(options, name);
  if (options.contains(flag) ? !equal_ignoring_case(jaas_option(options, flag), "true") : path.empty())
    return std::nullopt;
  for (const std::string_view scheme : {"file://", "file:"})
    if (equal_ignoring_case(path.substr(0, scheme.size()), scheme)) path.remove_prefix(scheme.size());
  return std::string(path);
}

/// Empty if it is not set.
Outcome<std::string> kerberos_service_name(const SecurityConfig& config, const JaasOptions& options) {
  const std::string_view key = config.text(kKerberosServiceKey);
  const std::string_view option = jaas_option(options, "serviceName");
  if (!key.empty() && !option.empty() && key != option)
    return config.problem(kKerberosServiceKey, "differs from the JAAS option serviceName=" + excerpt(option));
  return std::string(key.empty() ? option : key);
}

/// The values in a client's file have not been validated.
Outcome<RenewalPolicy> load_renewal_policy(const SecurityConfig& config) {
  const auto fraction = [&config](std::string_view key) -> Outcome<double> {
    const double value = parse_number(config.text(key)).value_or(-1);
    if (value < 0 || value > 1) return config.problem(key, "must be between 0 and 1");
    return value;
  };
  RenewalPolicy policy;
  TRY(policy.window_factor, fraction("sasl.kerberos.ticket.renew.window.factor"));
  TRY(policy.jitter, fraction("sasl.kerberos.ticket.renew.jitter"));
  constexpr std::string_view kAgeKey = "sasl.kerberos.min.time.before.relogin";
  const std::chrono::milliseconds age(parse_integer(config.text(kAgeKey)).value_or(-1));
  if (age.count() < 0) return config.problem(kAgeKey, "must be a number of milliseconds");
  policy.age_min = std::min(age, kSecurityDurationMax);
  return policy;
}

}  // namespace

Outcome<std::shared_ptr<const KerberosAcceptor>> load_kerberos_acceptor(const SecurityConfig& config,
                                                                        const JaasOptions& options) {
  const std::optional<std::string> keytab = enabled_path(options, "useKeyTab", "keyTab");
  const std::string principal(jaas_option(options, "principal"));
  if (!keytab || principal.empty())
    return krb5_module_problem(
        config,
        "GSSAPI, the default of sasl.enabled.mechanisms, needs a Krb5LoginModule with the options "
        R"(useKeyTab=true keyTab="FILE" principal="SERVICE/HOST@REALM")");
  ServiceKeys keys{*keytab, principal};
  TRY(std::string realm, KerberosAcceptor::default_realm(principal));
  if (const auto usable = GssContext::check_keys(keys); usable.has_error())
    return krb5_module_problem(config, usable.error().message);

  TRY(const std::string service, kerberos_service_name(config, options));
  if (!service.empty() && !principal.starts_with(service + "/"))
    log(LogLevel::kWarning, "config",
        "the broker's principal does not belong to sasl.kerberos.service.name, so clients with that name cannot log in",
        {{"principal", excerpt(principal)}, {"service", excerpt(service)}});
  constexpr std::string_view kRulesKey = "sasl.kerberos.principal.to.local.rules";
  if (config.list(kRulesKey).empty()) return config.problem(kRulesKey, "has no rule, so nobody could log in");
  auto rules = KerberosNameRules::parse(config.list(kRulesKey), std::move(realm));
  if (rules.has_error()) return config.problem(kRulesKey, rules.error().message);
  return std::make_shared<const KerberosAcceptor>(KerberosAcceptor{std::move(keys), *std::move(rules)});
}

Outcome<std::shared_ptr<const KerberosAcceptor>> load_http_acceptor(const Config& config,
                                                                    const KerberosAcceptor* listener) {
  constexpr std::string_view kKeytabKey = "http.kerberos.keytab";
  const std::string own(config.given(kKeytabKey) ? config.text(kKeytabKey) : "");
  std::string problem = "needs a listener with GSSAPI that does not require a client certificate";
  if (listener != nullptr) {
    ServiceKeys keys{own.empty() ? listener->keys.keytab : own, ""};
    const Outcome<> usable = GssContext::check_keys(keys);
    if (usable.has_value())
      return std::make_shared<const KerberosAcceptor>(KerberosAcceptor{std::move(keys), listener->rules});
    problem = usable.error().message;
  }
  if (own.empty()) return nullptr;
  return Failure{problem_with(config, kKeytabKey, problem)};
}

Outcome<std::shared_ptr<KerberosLogin>> load_kerberos_login(const SecurityConfig& config, const JaasOptions& options,
                                                            bool logs) {
  KerberosLoginSettings settings{.principal = std::string(jaas_option(options, "principal")),
                                 .keytab = enabled_path(options, "useKeyTab", "keyTab"),
                                 .ticket_cache = enabled_path(options, "useTicketCache", "ticketCache"),
                                 .logs = logs};
  if (!settings.keytab && !settings.ticket_cache) {
    if (options.contains("useTicketCache"))
      return krb5_module_problem(config, "Krb5LoginModule needs useKeyTab=true or useTicketCache=true");
    settings.ticket_cache.emplace();
  }
  if (settings.keytab && settings.principal.empty())
    return krb5_module_problem(config, "a login with a keytab needs the option principal");
  TRY(settings.service_name, kerberos_service_name(config, options));
  if (settings.service_name.empty()) settings.service_name = "kafka";  // librdkafka's default
  TRY(settings.renewal, load_renewal_policy(config));
  auto login = KerberosLogin::load(std::move(settings));
  if (login.has_error()) return krb5_module_problem(config, login.error().message);
  return login;
}

}  // namespace braid::broker
