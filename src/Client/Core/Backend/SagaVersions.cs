using System.Collections.Concurrent;

namespace GrainDb.Client.Core.Backend;

/// <summary>
/// The versions with which a client starts sagas. A program writes its inputs for the definition that it brings along.
/// The newest stored version may belong to another release of the program, which runs beside it or was rolled back.
/// </summary>
internal sealed class SagaVersions
{
    private readonly ConcurrentDictionary<string, int> _defined = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, int> _named = new(StringComparer.Ordinal);

    public void NoteDefined(string definition, int version) =>
        _defined.AddOrUpdate(
            definition,
            static (_, given) => given,
            static (_, old, given) => Math.Max(old, given),
            version
        );

    public void Use(string definition, int version) => _named[definition] = version;

    /// <summary>Returns the named version, or else the highest defined one; null for the newest.</summary>
    public int? Find(string definition) =>
        _named.TryGetValue(definition, out var version) || _defined.TryGetValue(definition, out version)
            ? version
            : null;
}
