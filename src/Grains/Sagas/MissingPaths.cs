using System.Collections.Concurrent;
using GrainDb.Engine.Sagas;
using Microsoft.Extensions.Logging;

namespace GrainDb.Grains.Sagas;

/// <summary>
/// Logs the paths that give null because they find nothing, each once on a node. Only definitions of releases up to
/// 0.7.0 have such paths, and their authors must learn which ones need a correction or a <c>?</c>.
/// </summary>
internal sealed class MissingPaths(IEnumerable<SagaDefinition> builtIn, ILogger<MissingPaths> logger)
{
    /// <summary>Beyond this number, paths are forgotten and logged again.</summary>
    private const int MaxLogged = 10_000;

    private readonly ConcurrentDictionary<(string Name, int Version, string Step, string Path), bool> _logged = [];

    /// <summary>Looks at the steps that a durable append has scheduled.</summary>
    public void Note(SagaEffect.Append append)
    {
        var saga = append.After;
        var (name, version) = (saga.Definition.Name, saga.Definition.Version);
        if (saga.Definition.IsStrict || builtIn.Any(own => own.Name == name && own.Version == version))
            return;
        foreach (var step in append.Scheduled)
        {
            foreach (var missing in SagaTemplate.FindMissing(saga.Find(step).Step.Input, saga))
            {
                if (_logged.Count >= MaxLogged)
                    _logged.Clear();
                var path = missing.ToString();
                if (_logged.TryAdd((name, version, step, path), true))
                    SagasLog.MissingPath(logger, name, version, step, path, saga.Id);
            }
        }
    }
}
