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
    private SharedRead<Func<StreamId, IEnumerable<Subscriber>>>? _reads;

    private IEnumerable<Stored> Running =>
        _cluster
            .Current.AllGrainManifests.Append(_cluster.LocalGrainManifest)
            .SelectMany(silo =>
                _ofSilo.GetValue(silo, static silo => [.. ClassesOf(silo).Where(each => each.Patterns.Length > 0)])
            );

    public bool IsRunning(GrainType type) =>
        _cluster.Current.AllGrainManifests.Any(silo => silo.Grains.ContainsKey(type));

    /// <summary>Changes when a silo joins or leaves.</summary>
    public MajorMinorVersion Version => _cluster.Current.Version;

    /// <summary>
    /// Stores the classes of all running silos, because one of 0.4.0 does not. It only adds patterns: a silo that lacks
    /// one may have the earlier release.
    /// </summary>
    public async Task StoreAsync(CancellationToken cancellationToken)
    {
        foreach (var running in Running.ToLookup(each => each.Type, each => each.Patterns, StringComparer.Ordinal))
        {
            while (!await TryAddAsync(running.Key, running.SelectMany(each => each), cancellationToken)) { }
        }
    }

    /// <summary>Reads the rows, and returns the function that gives a stream's subscribers by them.</summary>
    public Task<Func<StreamId, IEnumerable<Subscriber>>> ReadAsync() =>
        (_reads ??= new(maxKeys: 1, _ => ReadRowsAsync(CancellationToken.None))).JoinAsync("");

    private async Task<Func<StreamId, IEnumerable<Subscriber>>> ReadRowsAsync(CancellationToken cancellationToken)
    {
        Stored[] classes = [.. Running, .. await ListAsync(cancellationToken)];
        var byNamespace = new ConcurrentDictionary<string, Subscriber[]>(StringComparer.Ordinal);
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

    private async Task<bool> TryAddAsync(string type, IEnumerable<string> patterns, CancellationToken cancellationToken)
    {
        var key = rows.Keys.ImplicitOf(GrainType.Create(type));
        var row = await rows.Table.GetAsync(key, cancellationToken);
        var stored = row?.Read<Stored>().Patterns ?? [];
        var all = new Stored(type, [.. stored, .. patterns.Except(stored, StringComparer.Ordinal)]);
        var write = rows.Table.Put(key, RowJson.Write(all), row?.Version ?? RowVersion.Absent);
        return all.Patterns.Length == stored.Length
            || await rows.Table.CommitAsync([write], cancellationToken) is not null;
    }

    private sealed record Stored(string Type, string[] Patterns);
}
