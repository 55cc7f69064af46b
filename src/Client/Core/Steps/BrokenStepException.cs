namespace GrainDb.Client.Core.Steps;

/// <summary>No further attempt of a step can succeed until a person changes its code or its data.</summary>
internal sealed class BrokenStepException(string reason, Exception? cause = null) : Exception(reason, cause);
