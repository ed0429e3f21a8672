package main

import (
	"testing"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
)

func TestTheProgramRecordsItsLock(t *testing.T) {
	recorder := tracetest.NewSpanRecorder()
	otel.SetTracerProvider(trace.NewTracerProvider(trace.WithSpanProcessor(recorder)))
	main()
	spans := recorder.Ended()
	require.Len(t, spans, 3)
	for i, name := range []string{"lockd.wait", "lockd.hold"} {
		require.Equal(t, name, spans[i].Name())
		require.Equal(t, spans[2].SpanContext(), spans[i].Parent())
	}
	require.True(t, seconds.DeleteLabelValues("wait", "app/video", "granted"))
	require.True(t, seconds.DeleteLabelValues("hold", "app/video", "released"))
}
