using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using GrainDb.Providers.Batches;
using GrainDb.Providers.Rows;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Streams;
using static Orleans.Metadata.WellKnownGrainTypeProperties;

namespace GrainDb.Providers.Subscribers;

/// <summary>
/// The classes that subscribe implicitly. Orleans knows only those of running silos, so each also has a row.
/// </summary>
internal sealed class ImplicitSubscribers(StreamRows rows, IServiceProvider host)
{
    private readonly IClusterManifestProvider _cluster = host.GetRequiredService<IClusterManifestProvider>();
    private readonly ConditionalWeakTable<GrainManifest, Stored[]> _ofSilo = [];
    private readonly ConcurrentDictionary<string, IStreamNamespacePredicate?> _predicates = new(StringComparer.Ordinal);

    private IEnumerable<Stored> Running =>
        _cluster.Current.AllGrainManifests.SelectMany(silo =>
            _ofSilo.GetValue(silo, static silo => [.. ClassesOf(silo).Where(each => each.Patterns.Length > 0)])
        );

    public bool IsRunning(GrainType type) =>
        _cluster.Current.AllGrainManifests.Any(silo => silo.Grains.ContainsKey(type));

    /// <summary>The silo that starts last decides a class's patterns, so that a new release can change them.</summary>
    public async Task StoreOwnAsync(CancellationToken cancellationToken)
    {
        var stored = (await ListAsync(cancellationToken)).ToLookup(each => each.Type, StringComparer.Ordinal);
        foreach (var own in ClassesOf(_cluster.LocalGrainManifest))
        {
            if (!stored[own.Type].SelectMany(each => each.Patterns).SequenceEqual(own.Patterns, StringComparer.Ordinal))
                await WriteAsync(own, expected: null, cancellationToken);
        }
    }

    /// <summary>
    /// Adds the rows of other silos as they join. One of 0.4.0 writes none, and one with its own node does so late.
    /// </summary>
    public async Task StoreOthersAsync(CancellationToken stopping)
    {
        await foreach (var _ in _cluster.Updates.WithCancellation(stopping))
        {
            var running = Running.ToList();
            var stored = (await ListAsync(stopping)).Select(each => each.Type);
            foreach (var other in running.ExceptBy(stored, each => each.Type, StringComparer.Ordinal))
                await WriteAsync(other, RowVersion.Absent, stopping);
        }
    }

    /// <summary>Reads the rows, and returns the function that gives a stream's subscribers by them.</summary>
    public async Task<Func<StreamId, IEnumerable<Subscriber>>> ReadAsync(CancellationToken cancellationToken)
    {
        Stored[] classes = [.. Running, .. await ListAsync(cancellationToken)];
        var byNamespace = new Dictionary<string, Subscriber[]>(StringComparer.Ordinal);
        return stream =>
            stream.GetNamespace() is var name && string.IsNullOrWhiteSpace(name)
                ? []
                : byNamespace.GetValueOrDefault(name) ?? (byNamespace[name] = [.. Matching(name).Distinct()]);

        // A pattern that this silo cannot evaluate may match, so its events stay.
        IEnumerable<Subscriber> Matching(string name) =>
            classes
                .Where(each =>
                    each.Patterns.Any(pattern => _predicates.GetOrAdd(pattern, Parse)?.IsMatch(name) ?? true)
                )
                .Select(each => Subscriber.Of(GrainType.Create(each.Type)));
    }

    private static IEnumerable<Stored> ClassesOf(GrainManifest silo) =>
        silo.Grains.Select(grain => new Stored(
            grain.Key.ToString()!,
            [.. PatternsOf(grain.Value).Order(StringComparer.Ordinal)]
        ));

    private static IEnumerable<string> PatternsOf(GrainProperties grain) =>
        grain
            .Properties.Where(each =>
                each.Value == StreamBindingTypeValue && each.Key.Split('.') is [BindingPrefix, _, BindingTypeKey]
            )
            .Select(each => grain.Properties[each.Key[..^BindingTypeKey.Length] + StreamBindingPatternKey]);

    private IStreamNamespacePredicate? Parse(string pattern)
    {
        try
        {
            return host.GetServices<IStreamNamespacePredicateProvider>()
                .Select(each => each.TryGetPredicate(pattern, out var predicate) ? predicate : null)
                .FirstOrDefault(predicate => predicate is not null);
        }
        catch (Exception exception) when (exception is TypeLoadException or IOException or InvalidOperationException)
        {
            return null;
        }
    }

    private async Task<List<Stored>> ListAsync(CancellationToken cancellationToken) =>
        (await rows.Table.ListAsync(rows.Keys.Implicit, cancellationToken)).ConvertAll(row => row.Read<Stored>());

    private Task<string?> WriteAsync(Stored stored, string? expected, CancellationToken cancellationToken) =>
        rows.Table.CommitAsync(
            [rows.Table.Put(rows.Keys.ImplicitOf(GrainType.Create(stored.Type)), RowJson.Write(stored), expected)],
            cancellationToken
        );

    private sealed record Stored(string Type, string[] Patterns);
}
