{{- /*
Rejects an upgrade while an orderer is not ready. With parallel pods, Kubernetes deletes the pod with
the highest number at once, whatever the state of the others, and no disruption budget applies to that.

The pod with the highest number may be not ready: it is replaced first, and the rollout waits for it.
If no pod is ready, there is no quorum to lose. `lookup` finds nothing in `helm template`.
*/}}
{{- if and .Release.IsUpgrade (ne (include "verbatim.updateStrategy" .) "OnDelete") }}
{{- $name := include "verbatim.name" . }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $replicas := dig "spec" "replicas" 0 $set | int }}
{{- if dig "status" "readyReplicas" 0 $set }}
{{- $notReady := list }}
{{- range $id := untilStep 1 $replicas 1 }}
{{- $podName := printf "%s-%d" $name $id }}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace $podName }}
{{- $isReady := false }}
{{- range dig "status" "conditions" list $pod }}
{{- if and (eq .type "Ready") (eq .status "True") }}{{ $isReady = true }}{{ end }}
{{- end }}
{{- if or (not $isReady) (dig "metadata" "deletionTimestamp" "" $pod) }}
{{- $notReady = append $notReady $podName }}
{{- end }}
{{- end }}
{{- if $notReady }}
{{- fail (printf "The upgrade is rejected, because these pods are not ready: %s. Kubernetes would stop %s-%d at once, which can cost the quorum. Wait until they are ready. If they need this upgrade, add --set updateStrategy=OnDelete, and delete them first (docs/kubernetes.md)." (join ", " $notReady) $name $replicas) }}
{{- end }}
{{- end }}
{{- end }}
