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

    public static ValueShape? Find(object serializer, Type type) => Find(serializer, type, MaxDepth);

    private static ValueShape? Find(object? holder, Type type, int depth)
    {
        switch (holder)
        {
            case Newtonsoft.Json.JsonSerializerSettings settings:
                return new NewtonsoftShape(type, settings, place: null);
            case JsonSerializerOptions options:
                options.MakeReadOnly(populateMissingResolver: true); // as its first use does
                return SystemJsonShape.Of(options.GetTypeInfo(type));
            case IOptions<object> wrapped:
                return Find(wrapped.Value, type, depth);
            default:
                return depth == 0
                    ? null
                    : holder
                        ?.GetType()
                        .GetFields(BindingFlags.Instance | BindingFlags.NonPublic)
                        .Select(each => Find(each.GetValue(holder), type, depth - 1))
                        .FirstOrDefault(shape => shape is not null);
        }
    }
}
