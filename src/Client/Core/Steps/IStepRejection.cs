using System.Text.Json;

namespace GrainDb.Client.Core.Steps;

/// <summary>
/// An exception by which a step refuses for a business reason. The packages for silos and for ASP.NET each have one,
/// because only the first can travel between grains. A program with both may throw either in any step.
/// </summary>
internal interface IStepRejection
{
    string Message { get; }

    JsonElement? Details { get; }
}
