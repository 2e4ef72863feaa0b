#include <string>

#include "broker/http/metrics_parts.h"

namespace braid::broker {

void add_transactions(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  const TransactionFigures& figures = snapshot.transactions;
  page.gauge("braid_transactional_ids", "transactional ids that this broker coordinates");
  for (std::size_t i = 0; i < figures.ids.size(); ++i)
    page.add(figures.ids[i], {{"state", std::string(kTransactionStateNames[i])}});
  page.counter("braid_transactions_total", "completed transactions")
      .add(figures.counters.committed, {{"result", "commit"}})
      .add(figures.counters.aborted, {{"result", "abort"}});
  page.counter("braid_transaction_timeouts_total", "transactions aborted because they timed out")
      .add(figures.counters.timed_out);
  page.counter("braid_hanging_transactions_aborted_total",
               "transactions aborted in a partition because no coordinator would end them")
      .add(figures.counters.hanging_aborted);
  page.counter("braid_transaction_marker_retries_total", "transaction markers that had to be sent again")
      .add(figures.counters.marker_retries);
  page.counter("kafka_server_addpartitionstotxnmanager_verificationfailurerate_total",
               "transactional writes that the coordinator did not confirm")
      .add(figures.counters.verification_failures);
  page.gauge("braid_open_transactions", "open transactions, counted per local replica").add(figures.open);
  page.gauge("braid_aborted_transactions", "aborted transactions whose records are retained, counted per local replica")
      .add(figures.aborted);
  page.gauge("kafka_server_replicamanager_produceridcount", "known producers, counted per local replica")
      .add(figures.producers);
  page.gauge("kafka_server_replicamanager_partitionswithlatetransactionscount",
             "partitions with a transaction that is open five minutes beyond transaction.max.timeout.ms")
      .add(figures.late_partitions);
  if (snapshot.detail != MetricsDetail::kPartitions) return;
  page.gauge("kafka_cluster_partition_laststableoffsetlag", "high watermark minus last stable offset");
  page.add_each(snapshot.partitions, [&snapshot](const PartitionFigures& of, MetricFamilies& out) {
    out.add(of.unstable_offsets,
            {{"topic", std::string(snapshot.topics[of.topic].name)}, {"partition", std::to_string(of.index)}});
  });
}

}  // namespace braid::broker
