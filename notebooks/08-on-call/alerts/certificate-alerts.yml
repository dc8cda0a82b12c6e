# A Prometheus alert rule for the certificates that Redis nodes present. See book/alerts.md.
groups:
  - name: certificates
    rules:
      # It also fires if no certificate can be read at all, so that a dead prober isn't silent.
      - alert: RedisCertificateExpires
        expr: >-
          probe_ssl_earliest_cert_expiry{job="certificates"} - time() < 30 * 86400
          or absent(probe_ssl_earliest_cert_expiry{job="certificates"})
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "The certificate of {{ or $labels.instance `every node` }} expires within 30 days, or can't be read."
          runbook: book/runbooks-certificates.md#recognize-it
