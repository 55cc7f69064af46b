using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;

namespace GrainDb.Providers.Storage;

/// <summary>Counts what grains still fetch from an old storage. Without that storage they would begin empty.</summary>
internal sealed partial class LateCopies(IMeterFactory meters, ILogger<LateCopies> logger)
{
    private readonly Counter<long> _copies = meters
        .Create("GrainDb.Orleans")
        .CreateCounter<long>(
            "graindb.migration.copied_on_read",
            "{state}",
            "The states and logs that a grain's own read has copied"
        );

    public void Add(GrainId grain, string stateName)
    {
        _copies.Add(1, tag: new("state", stateName));
        LogCopied(grain, stateName);
    }

    [LoggerMessage(9702, LogLevel.Information, "The grain {Grain} has copied its state '{State}' from the old storage")]
    private partial void LogCopied(GrainId grain, string state);
}
