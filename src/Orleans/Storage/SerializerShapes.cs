using System.Reflection;
using System.Text.Json;
using GrainDb.Client.Core.Queries;
using Microsoft.Extensions.Options;

namespace GrainDb.Providers.Storage;

/// <summary>
/// Finds the settings of Orleans' JSON serializers. They do not offer them, and those among the silo's services need
/// not be theirs, so it looks into their fields. If a later Orleans hides them, queries refuse conditions.
/// </summary>
internal static class SerializerShapes
{
    private const int MaxDepth = 3;

    public static ValueShape? Find(object serializer, Type type) =>
        FindSettings(serializer) switch
        {
            Newtonsoft.Json.JsonSerializerSettings settings => new NewtonsoftShape(type, settings, place: null),
            JsonSerializerOptions options => SystemJsonShape.Of(options.GetTypeInfo(type)),
            _ => null,
        };

    /// <returns>The settings of Newtonsoft.Json, the options of System.Text.Json, or null.</returns>
    public static object? FindSettings(object? holder, int depth = MaxDepth)
    {
        switch (holder)
        {
            case Newtonsoft.Json.JsonSerializerSettings settings:
                return settings;
            case JsonSerializerOptions options:
                options.MakeReadOnly(populateMissingResolver: true); // as its first use does
                return options;
            case IOptions<object> wrapped:
                return FindSettings(wrapped.Value, depth);
            default:
                return depth == 0
                    ? null
                    : holder
                        ?.GetType()
                        .GetFields(BindingFlags.Instance | BindingFlags.NonPublic)
                        .Select(each => FindSettings(each.GetValue(holder), depth - 1))
                        .FirstOrDefault(found => found is not null);
        }
    }
}
