namespace GrainDb.Providers.Calls;

/// <summary>A subscriber's answer in place of a receipt. Orleans would drop the events, and report success.</summary>
[GenerateSerializer, Alias("graindb.no-handler")]
internal sealed class NoHandlerException() : OrleansException("The subscriber has not resumed its subscription.");
