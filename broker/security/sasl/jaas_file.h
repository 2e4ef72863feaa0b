#pragma once

#include <string_view>
#include <vector>

#include "broker/security/sasl/jaas.h"

namespace braid::broker {

/// The system properties that this process's KAFKA_OPTS would give to Kafka.
SystemProperties jvm_system_properties();

/// Reads the file that `java.security.auth.login.config` names with a path or a `file:` URL. Its placeholders remain.
Outcome<std::vector<JaasSection>> load_jaas_file(std::string_view location);

/// The section `listener.KafkaServer`, else `KafkaServer`, else null. Empty sections do not count. An empty `listener`
/// stands for a client, which prefers `KafkaClient`.
Outcome<const JaasSection*> find_jaas_section(const std::vector<JaasSection>& sections, std::string_view listener);

}  // namespace braid::broker
